import Catalog
import PeerTransport
import Primitives
import Signing
import Wire

/// Asks a meta node to verify a SigV2 signature. SigV2 has no derived keys, so the check runs where
/// the secret is available, and the edge learns only the result.
@Wire package struct SigV2CheckRequest: LeaderCall {
    package typealias Answer = SigV2CheckResult
    package static let kind = MetaCallKind.checkSigV2

    /// The limit is set by POST policies, the longest signed texts.
    package static let textLimitBytes = 32 << 10

    package let group: GroupID
    package let accessKey: AccessKeyID
    @Limit(Self.textLimitBytes) package let text: [UInt8]
    /// The HMAC-SHA1 of the text.
    @Limit(ParsedSigV2.signatureBytes) package let signature: [UInt8]

    package func answer(
        from replicas: any LocalReplicas, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<Answer>? {
        self.isWithinLimits ? try await replicas.answer(self, by: deadline) : nil
    }
}

/// The result of verifying a SigV2 signature.
@Wire package enum SigV2CheckResult: WireMessage, Equatable {
    /// The signature matches this access key, which is returned without its secret.
    @Tag(1) case valid(AccessKey)
    @Tag(2) case invalid
    /// The access key is unknown or disabled.
    @Tag(3) case unknownKey
}
