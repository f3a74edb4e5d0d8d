import Catalog
import Primitives
import Wire

/// Asks the leader of group 0 for the cluster's certificate and its key. Only edges may.
@Wire package struct ACMECertificateRequest: LeaderCall {
    package typealias Answer = ACMECertificateAnswer
    package static let kind = MetaCallKind.acmeCertificate
}

@Wire package struct ACMECertificateAnswer: WireMessage, Equatable {
    package let state: ACMEState
    /// The certificate's private key, or `nil` if there is none to serve.
    @Limit(512) package let keyPEM: String?
}

/// Where edges answer HTTP-01 challenges (RFC 8555 §8.3).
package enum ACMEChallenge {
    package static let pathPrefix = "/.well-known/acme-challenge/"

    /// Returns a challenge that the edges of one cluster always answer, for the Test button.
    package static func probe(of cluster: ClusterID) -> (token: String, answer: String) {
        let token = "test-\(StableHash.of("\(cluster)".utf8))"
        return (token, token + ".holdfast")
    }
}
