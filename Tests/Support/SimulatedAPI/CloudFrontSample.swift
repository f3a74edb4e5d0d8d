/// A public key, and the query of a CloudFront URL that it verifies.
package enum CloudFrontSample {
    /// `openssl` generated the key pair and the signature, over SHA-256 and a policy for all
    /// buckets whose names begin with `ben`, until the year 2100.
    package static let signerKey = """
        3059301306072a8648ce3d020106082a8648ce3d03010703420004bdded41fe21dc8e87f5016f4ef492cccb031\
        c8bd92a4ef140990871448f3595ef76276e414dd0cf8528a236b58996671d65ec34a39a0c001cbd1dca7e3f425\
        e2
        """
    package static let query = """
        Policy=eyJTdGF0ZW1lbnQiOlt7IlJlc291cmNlIjoiaHR0cCo6Ly8qL2JlbioiLCJDb25kaXRpb24iOnsiRGF0ZUx\
        lc3NUaGFuIjp7IkFXUzpFcG9jaFRpbWUiOjQxMDI0NDQ4MDB9fX1dfQ__&Signature=MEYCIQCtebnwTwcMHNxZnd\
        eJBts4aJD55t2BfhPu9fvPLd95-wIhANBkMsN6gTVdaZPCsPt2l~maVuWshj5K~S4HyBWYfIC7&Hash-Algorithm=\
        SHA256
        """
}
