import OrderedStorage
import Primitives
import Wire

/// The bytes that each sender has recently written to the stores for one owner with a quota.
///
/// Chunks stay for hours after their upload was refused or aborted, or their file was overwritten
/// or deleted, and the quota doesn't count them. A leaky bucket for all that is written bounds
/// them, however they come about. A slower one counts the uploads that never became a file.
@Wire public struct UploadVolume: WireMessage, Equatable {
    /// The least that a sender may write beyond what the quota lets them keep.
    public static let minSpareBytes: UInt64 = 256 << 20
    /// The time in which a sender regains the limit. It is much shorter than chunks stay, so that
    /// replacing all files every hour is never refused.
    private static let period: Duration = .seconds(3_600)
    /// The period for discarded uploads. By default, an orphaned chunk is deleted after this long.
    private static let discardPeriod: Duration = .seconds(12 * 3_600)
    /// The bit that turns a sender into the key of their refused and aborted uploads.
    public static let discarded: UInt64 = 1 << 63
    /// Beyond this many, the sender with the fewest bytes is forgotten.
    private static let maxSenders = 32

    private var drained: Timestamp
    @Limit(Self.maxSenders) private var bytes: [UInt64: UInt64] = [:]

    public init(at now: Timestamp) { self.drained = now }

    public var isEmpty: Bool { self.bytes.isEmpty }

    /// Returns a sender's limit: the quota for files, again for their history, and twice as spare.
    /// Discarded uploads get only the spare.
    public static func limit(forQuota quotaBytes: UInt64, of sender: UInt64 = 0) -> UInt64 {
        let kept = 2 * min(quotaBytes, 1 << 60)
        return (sender < Self.discarded ? kept : 0) + max(kept, Self.minSpareBytes)
    }

    public func bytes(of sender: UInt64) -> UInt64 { self.bytes[sender] ?? 0 }

    public mutating func add(_ bytes: UInt64, of sender: UInt64) {
        self.bytes[sender] = self.bytes(of: sender).adding(Int64(clamping: bytes))
        if self.bytes.count > Self.maxSenders,
            let least = self.bytes.min(by: { ($0.value, $0.key) < ($1.value, $1.key) })
        {
            self.bytes[least.key] = nil
        }
    }

    public mutating func add(_ other: UploadVolume) {
        for sender in other.bytes.keys.sorted() { self.add(other.bytes(of: sender), of: sender) }
    }

    /// Gives each sender back what they have regained by now.
    public mutating func drain(quotaBytes: UInt64, at now: Timestamp) {
        for (sender, bytes) in self.bytes {
            let limit = Self.limit(forQuota: quotaBytes, of: sender)
            let period = sender < Self.discarded ? Self.period : Self.discardPeriod
            let regained = UInt64(Double(limit) * min(max((now - self.drained) / period, 0), 3))
            // The quota may have been lowered.
            let counted = min(bytes, 2 * limit)
            self.bytes[sender] = counted > regained ? counted - regained : nil
        }
        self.drained = now
    }
}

/// Adds an edge's counts to a drive's `UploadVolume`.
@Wire public struct RecordUploadVolume: Command {
    public static let rules = CommandRules(tag: 228, scope: .dataGroups, proposer: .edge)

    @Label("_") public let volume: UploadVolume
    @Label("in") public let drive: BucketName

    public enum Outcome: UInt8, CommandOutcome {
        case volumeRecorded = 228
    }

    public var slot: Slot? { self.drive.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let tree = try entry.tree(of: self.drive), let quota = tree.drive.quotaBytes {
            var volume = tree.drive.uploadVolume ?? UploadVolume(at: entry.now)
            volume.drain(quotaBytes: quota, at: entry.now)
            volume.add(self.volume)
            tree.drive.uploadVolume = volume
        }
        return .volumeRecorded
    }
}
