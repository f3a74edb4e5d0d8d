import Catalog
import Primitives
import Wire

/// A member of a file's channel, as the others see it. See ops/design/editing.md.
@Wire package struct RelayMember: WireMessage, Equatable {
    /// The maximum number of members of one channel.
    package static let maxCount = 50

    /// The leader assigns it. IDs rise in the order of joining, from 1.
    package var id: UInt32 = 0
    /// The display name, which is empty if a user has none.
    @Limit(CatalogLimits.userLabelBytes) package let name: String
    /// `nil` for the visitor of a link.
    package let user: UserName?
}

/// Bytes from one editor to others, which the cluster doesn't interpret.
@Wire package struct RelayMessage: WireMessage, Equatable {
    package static let maxPayloadBytes = 16 << 10
    /// What a message costs besides its payload, such as its entries in the members' queues.
    package static let overheadBytes = 512
    /// A batch takes no further message once it costs this much.
    package static let batchBytes = 32 << 10
    package static let maxBatchCount = Self.batchBytes / Self.overheadBytes

    /// Whether it is for one member. Otherwise it is for all others up to that member.
    package let isDirect: Bool
    /// That member on the way to the leader, and the author on the way back.
    package let member: UInt32
    @Limit(Self.maxPayloadBytes) package let payload: [UInt8]

    package var costBytes: Int { self.payload.count + Self.overheadBytes }
}

/// What an edge does for one of its editors.
@Wire package enum RelayAction: WireMessage, Equatable {
    @Tag(1) case join(RelayMember)
    @Tag(2) case send
    /// Waits at most this long for messages or a new list of members.
    @Tag(3) case receive(Duration)
    @Tag(4) case leave
}

/// The leader's answer to a `RelayCall`.
@Wire package struct RelayAnswer: WireMessage, Equatable {
    /// The caller's ID, or `nil` if it isn't a member, or no longer.
    package let id: UInt32?
    /// Empty unless the list has changed.
    @Limit(RelayMember.maxCount) package var members: [RelayMember] = []
    @Limit(RelayMessage.maxBatchCount) package var messages: [RelayMessage] = []
    /// How long the edge must wait after a `send`, because of the rate limit.
    package var pause: Duration = .zero
}

/// A call to the leader that has a file's channel.
@Wire package struct RelayCall: LeaderCall {
    package typealias Answer = RelayAnswer
    package static let kind = MetaCallKind.relay
    /// The longest wait of a `receive`.
    package static let maxHold: Duration = .seconds(15)

    @Label("_") package let action: RelayAction
    /// What a `send` sends.
    @Limit(RelayMessage.maxBatchCount) package let messages: [RelayMessage]
    /// The random number by which the edge names the member. It never reaches a client.
    package let token: UInt64
    package let file: DriveItem
    package let group: GroupID
}
