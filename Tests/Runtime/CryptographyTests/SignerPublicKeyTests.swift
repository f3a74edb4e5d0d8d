import Cryptography
import Primitives
import Testing

/// The keys and signatures were generated with the `openssl` program and are used only here.
@Suite struct SignerPublicKeyTests {
    private static let onP256 = """
        -----BEGIN PUBLIC KEY-----
        MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE6PNptTicNJA7qy4b7eIAqnaueAK8
        lb9ttgMEv5D5iYSSojFxEVhLT6AiN4djlL0DvUOI1ZPQb8p5jU7+gsdqYQ==
        -----END PUBLIC KEY-----
        """
    private static let ofSHA1 =
        "3044022015edda37f0762371364fd1fb348d2a0e19975a1f38244340e0ddcd51e524125902204b2c"
        + "7ba0701f04c94aba26a0b81479f0efd1bfc3f74fb7be66bffcfab3ebd51d"
    private static let ofSHA256 =
        "30460221008093e3207e4d62313a2f960ea9859e0e5c354cdd9b02b39c5d2154386c23c04f022100"
        + "f98e1f1162e819f4609d985caded48902af6ec645f11f490ffe71877a5f4cbbf"

    @Test func `an ECDSA signature is valid only for its message, key and hash`() throws {
        let key = try SignerPublicKey(pem: Self.onP256)
        #expect(key.kind == .ecdsaP256)
        let again = try SignerPublicKey(bytes: key.bytes)
        let message = Array("holdfast".utf8)
        let old = try #require(Hex.decode(Self.ofSHA1))
        let new = try #require(Hex.decode(Self.ofSHA256))
        for key in [key, again] {
            #expect(key.isValid(signature: old, of: message, .sha1))
            #expect(key.isValid(signature: new, of: message, .sha256))
            #expect(!key.isValid(signature: old, of: message, .sha256))
            #expect(!key.isValid(signature: new, of: message + [0], .sha256))
            #expect(!key.isValid(signature: [], of: message, .sha256))
        }
    }

    @Test(arguments: [
        ("", SignerKeyError.unreadable), ("-----BEGIN PUBLIC KEY-----", .unreadable),
        ("-----BEGIN RSA PRIVATE KEY-----", .isPrivate), (Self.rsa1024, .unsupportedType),
        (Self.onP384, .unsupportedType), (Self.ed25519, .unsupportedType),
    ])
    func `unusable keys are rejected with the reason`(
        pem: String, error: SignerKeyError
    ) {
        #expect(throws: error) { try SignerPublicKey(pem: pem) }
    }

    private static let rsa1024 = """
        -----BEGIN PUBLIC KEY-----
        MIGfMA0GCSqGSIb3DQEBAQUAA4GNADCBiQKBgQDL6U0FEl3EIbZEM2fqV9rHFJjk
        nkGMlyrRLYfDYiC9NtboQsYzuctRC5CSFtXTf2cF3AHDnCHu1oywrHfppNSrL4qT
        7uTSGTs3Jh3dJuhFXoxLw8p66ABdQQlx8U4Z352z3w1ZqZB+iAohBcz4Uex+sCUl
        3tutmB1UnD93Y93jKwIDAQAB
        -----END PUBLIC KEY-----
        """
    private static let onP384 = """
        -----BEGIN PUBLIC KEY-----
        MHYwEAYHKoZIzj0CAQYFK4EEACIDYgAEWerP3rLmA4TORZRGZ+FokGxl8HBAt0S/
        swACgBm9H228QdUH3xCCYMmMAdAZcOkUbMXmmufaUAvsrWQe3m4df630H/UYFJq1
        YY3aD6YD3z/NqVtCzCvIWKrWjEP8hajX
        -----END PUBLIC KEY-----
        """
    private static let ed25519 = """
        -----BEGIN PUBLIC KEY-----
        MCowBQYDK2VwAyEA1WsnJD0Jkq0j3ENeXeEo1SshZfSSif5+3EaukuTtJ3w=
        -----END PUBLIC KEY-----
        """
}
