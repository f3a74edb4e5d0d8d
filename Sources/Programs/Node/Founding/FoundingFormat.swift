import Catalog
import Cryptography
import Placement
import Primitives
import Wire

/// Only the size of its message limits a text or a file.
private let maxFieldBytes: Int = EnrollmentExchange.responseLimitBytes

/// What a node that knows the cluster secret asks of another.
@Wire enum FoundingRequest: WireMessage {
    /// Asks whether the node with this listed name is empty or a member.
    @Tag(1) @Limit(CatalogLimits.addressBytes) case state(name: String)
    /// Asks a member for an identity, for the key of the TLS connection.
    @Tag(2) case identity(IdentityRequest)
    /// Asks a member for `authority/`.
    @Tag(3) case authority
    /// Asks a member whether this listed name is its own.
    @Tag(4) @Limit(CatalogLimits.addressBytes) case confirm(name: String)
}

@Wire struct IdentityRequest: WireMessage {
    let cluster: ClusterID
    let applicant: EmptyPeer
    /// The public key and the names for the HTTPS certificate.
    @Limit(maxFieldBytes) let serverKey: [UInt8]
    @Limit(Application.maxServerNames, maxFieldBytes) let serverNames: [String]
}

@Wire package enum FoundingAnswer: WireMessage, Equatable {
    @Tag(1) case empty(EmptyPeer)
    /// The answer of a member that may not be the node that was dialed.
    @Tag(2) case unconfirmedMember(ClusterID)
    @Tag(3) case files(IdentityFiles)
    /// Why there is no other answer.
    @Tag(4) @Limit(maxFieldBytes) case unavailable(String)
    /// The answer of a member that has the dialed name.
    @Tag(5) case member(ClusterID)
}

/// What a node without data says about itself.
@Wire package struct EmptyPeer: WireMessage, Equatable {
    /// The SHA-256 of the public key in `pending.key`. It identifies the volume.
    package var key: TokenHash
    /// The SHA-256 of the node's list of peers.
    package var list: TokenHash
    /// The peer address to record.
    @Limit(CatalogLimits.addressBytes) package var address: String
    @Limit(NodeDescriptor.zoneLimitBytes) package var zone: String?
    @Limit(NodeRecord.bootIDBytes) package var bootID: String?
    /// The cluster that the node has durably promised to found.
    package var promised: ClusterID?
    /// The cluster whose identity the node still has, if it has lost only its data.
    package var former: ClusterID?
}

/// The content of the file `promise`.
@Wire package struct FoundingPromise: WireMessage, Equatable {
    package let cluster: ClusterID
    @Limit(FoundingSettings.maxPeers, CatalogLimits.addressBytes) package let peers: [String]
    /// The founders' keys of every promise so far, ending with this one.
    @Limit(maxFieldBytes, FoundingSettings.maxPeers) package let attempts: [[TokenHash]]
}

@Wire struct ProvenRequest: WireMessage {
    @Limit(HMACSHA256.sizeBytes) let proof: [UInt8]
    let request: FoundingRequest
}

@Wire struct ProvenAnswer: WireMessage {
    @Limit(HMACSHA256.sizeBytes) let proof: [UInt8]
    let answer: FoundingAnswer
}

extension ProvenAnswer {
    static let refusal = ProvenAnswer(
        proof: [], answer: .unavailable("it has another cluster secret, or none"))
}
