import OrderedStorage
import Primitives
import Wire

/// A background job that copies items, moves them to another drive, or rewinds a folder. An edge
/// runs it and records its progress. If that edge fails, another one resumes the job.
@Wire public struct DriveJob: WireMessage, Equatable {
    public let id: UInt64
    public let user: UserName
    public let started: Timestamp
    public let source: DriveItem
    /// The source's change number when the job started. If the source has changed since, a move
    /// doesn't delete it.
    public let sourceChange: VersionID
    public let target: DriveItem
    /// The name of the copy in the folder `target`.
    public let name: ItemName
    /// Whether the source is moved to the trash when the copy is complete.
    public let isMove: Bool
    /// When progress was last recorded, which is every few seconds while the job runs.
    public internal(set) var updated: Timestamp
    public var state: State = .running
    public var items: UInt64 = 0
    public var bytes: UInt64 = 0
    public let totalItems: UInt64
    public let totalBytes: UInt64
    /// Set if the job rewinds `source`. Its items are then the steps of a `RewindPlan`.
    public var rewind: Rewind?
    /// Whether the drive gives the job's items a `JobMark`.
    public var isMarked = false
    /// The session that started the job, or `nil` if the record doesn't say.
    public var signIn: SignIn?
    /// Why the job was told to end. Its edge stops within a second, and then records the failure.
    public internal(set) var stop: Stop?
    /// The number of selected items that go into `target` under their own names, or 0 if the job
    /// has a single source. `source` and `name` are those of the first one.
    public var selectedCount: UInt32 = 0
    /// The selected items that are yet to be done, in the drive of `source`.
    @Limit(CatalogLimits.itemsPerSelection) public var remaining: [ItemNumber] = []

    @Wire public struct SignIn: WireMessage, Equatable {
        public let session: TokenHash
        /// See `User.sessionEpoch`.
        public let epoch: UInt32
    }

    /// Raw values are stored and never change.
    public enum Stop: UInt8, CaseIterable, WireMessage {
        case canceled = 1
        /// Its session was revoked from another one.
        case sessionRevoked = 2
    }

    @Wire public struct Rewind: WireMessage, Equatable {
        @Label("to") public let time: Timestamp
        /// A time at which the folder was as the job found it. Rewinding to it undoes the job.
        public let undoTime: Timestamp
    }

    @Wire public enum State: WireMessage, Equatable {
        @Tag(1) case running
        /// `result` is the copy, or the moved item in its new location.
        @Tag(2) case finished(result: ItemNumber)
        /// `reason` also says where the job stopped, and what became of a partial copy.
        @Tag(3) @Limit(CatalogLimits.jobReasonBytes) case failed(reason: String)
    }

    public init(
        _ id: UInt64, of user: UserName, started: Timestamp, source: DriveItem,
        sourceChange: VersionID, target: DriveItem, name: ItemName, isMove: Bool,
        totalItems: UInt64, totalBytes: UInt64
    ) {
        self.id = id
        self.user = user
        self.started = started
        self.source = source
        self.sourceChange = sourceChange
        self.target = target
        self.name = name
        self.isMove = isMove
        self.updated = started
        self.totalItems = totalItems
        self.totalBytes = totalBytes
    }

    /// Returns the job with `updated` set to `time`.
    public func recorded(at time: Timestamp) -> DriveJob { self.with(\.updated, time) }
}
