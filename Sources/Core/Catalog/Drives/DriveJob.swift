import OrderedStorage
import Primitives
import Wire

/// A background job that copies a folder, moves it to another drive, or rewinds it. An edge runs it
/// and records its progress. If that edge fails, another one resumes the job.
package struct DriveJob: Equatable, Sendable {
    package let id: UInt64
    package let user: UserName
    package let started: Timestamp
    package let source: DriveItem
    /// The source's change number when the job started. If the source has changed since, a move
    /// doesn't delete it.
    package let sourceChange: VersionID
    package let target: DriveItem
    /// The name of the copy in the folder `target`.
    package let name: ItemName
    /// Whether the source is moved to the trash when the copy is complete.
    package let isMove: Bool
    /// When progress was last recorded, which is every few seconds while the job runs.
    package internal(set) var updated: Timestamp
    package var state = State.running
    package var items: UInt64 = 0
    package var bytes: UInt64 = 0
    package let totalItems: UInt64
    package let totalBytes: UInt64
    /// Set if the job rewinds `source`. Its items are then the steps of a `RewindPlan`.
    package var rewind: Rewind?

    package struct Rewind: Equatable, Sendable {
        package let time: Timestamp
        /// A time at which the folder was as the job found it. Rewinding to it undoes the job.
        package let undoTime: Timestamp

        package init(to time: Timestamp, undoTime: Timestamp) {
            self.time = time
            self.undoTime = undoTime
        }
    }

    package enum State: Equatable, Sendable {
        case running
        /// `result` is the copy, or the moved item in its new location.
        case finished(result: ItemNumber)
        /// The partial copy is permanently deleted, unless it has been modified.
        case failed(reason: String)
    }

    package init(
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
}

extension DriveJob {
    /// Returns the job with `updated` set to `time`.
    package func recorded(at time: Timestamp) -> DriveJob {
        var job = self
        job.updated = time
        return job
    }
}

/// The running and recent jobs of users.
enum DriveJobRows: SlotRowKind {
    static let section: UInt8 = 33
    static let firstByte: CatalogKeys.Kind? = .driveJob
    static let isIndexed = true

    static func expiry(of value: [UInt8]) throws(FormatError) -> Lifespan? {
        Lifespan(from: try DriveJob(decoding: value).updated, for: CatalogLimits.jobLifetime)
            .stamped()
    }

    /// Lets a stalled job be resumed.
    static func restamp(_ key: [UInt8], _ value: [UInt8], in entry: OpenEntry) throws(StoreError) {
        let job: DriveJob = try CatalogView.decode(value, of: self.family, key)
        try entry.slotRows.set(Self.self, key, to: job.recorded(at: entry.now).encoded)
    }
}

extension DriveJob: WireMessage {
    /// Version 2 appends `rewind`, and is written only for rewinds.
    private static let formatVersion: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.rewind == nil ? 1 : Self.formatVersion)
        writer.write(self.id)
        writer.write(self.user)
        writer.write(self.started)
        writer.write(self.source)
        writer.write(self.sourceChange.rawValue)
        writer.write(self.target)
        writer.write(self.name)
        writer.write(self.isMove)
        writer.write(self.totalItems)
        writer.write(self.totalBytes)
        writer.write(self.updated)
        writer.write(self.items)
        writer.write(self.bytes)
        switch self.state {
        case .running: writer.write(UInt8(1))
        case .finished(let result): writer.write(tag: 2) { $0.write(result.rawValue) }
        case .failed(let reason): writer.write(tag: 3) { $0.writeString(reason) }
        }
        guard let rewind else { return }
        writer.write(rewind.time)
        writer.write(rewind.undoTime)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.readVersion(upTo: Self.formatVersion)
        self.init(
            try reader.read(), of: try UserName(from: &reader),
            started: try reader.readTimestamp(), source: try DriveItem(from: &reader),
            sourceChange: VersionID(rawValue: try reader.read()),
            target: try DriveItem(from: &reader), name: try ItemName(from: &reader),
            isMove: try reader.readBool(), totalItems: try reader.read(),
            totalBytes: try reader.read())
        self.updated = try reader.readTimestamp()
        self.items = try reader.read()
        self.bytes = try reader.read()
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self.state = .running
        case 2: self.state = .finished(result: ItemNumber(rawValue: try reader.read()))
        case 3:
            self.state = .failed(
                reason: try reader.readString(
                    field: "reason", limit: CatalogLimits.jobReasonBytes))
        default: throw .invalid(field: "job state", offset: at)
        }
        guard version >= 2 else { return }
        self.rewind = Rewind(to: try reader.readTimestamp(), undoTime: try reader.readTimestamp())
    }
}
