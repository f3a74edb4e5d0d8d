import ClusterClient
import Consensus
import Primitives
import Synchronization

/// Tells other threads whether a replica follows a leader whose history is known to be its own.
///
/// Only then does a read index mean the same entry on both nodes. Say that node 1 returns with 57
/// entries after the others were restored to 50, and have since logged 51 to 57. Its state has the
/// read index 57, but lacks those seven writes. If it has restarted or noticed the new leader, its
/// `HistoryCheck` fails. But if it was only paused, it still counts as confirmed when its edge gets
/// the read index. So each read also compares the hash of the log through that index.
final class FollowerStanding: Sendable {
    /// How far a replica may be past a read index when a reader compares it, in entries.
    private static let pointsKept: UInt64 = 256

    private let confirmed = Atomic(false)
    /// A ring of the last applied entries. It starts empty after a restart or a snapshot.
    private let points = Mutex(
        [ReadPoint?](repeating: nil, count: Int(FollowerStanding.pointsKept)))

    var isConfirmed: Bool { self.confirmed.load(ordering: .sequentiallyConsistent) }

    func publish(_ driver: GroupDriver) {
        let follows = driver.replica.role != .leader && driver.replica.leader != nil
        self.confirmed.store(
            follows && driver.membership.isHistoryConfirmed && !driver.isHalted,
            ordering: .sequentiallyConsistent)
    }

    /// Records applied entries. Call it before readers are woken.
    func applied(_ outcomes: [AppliedRun.Outcome]) {
        self.points.withLock { points in
            for outcome in outcomes {
                points[Self.place(of: outcome.index)] = ReadPoint(
                    index: outcome.index, chain: outcome.digest.log)
            }
        }
    }

    /// Returns whether the entry is among the last ones that the state has applied.
    func hasApplied(_ point: ReadPoint) -> Bool {
        self.points.withLock { $0[Self.place(of: point.index)] == point }
    }

    private static func place(of index: LogIndex) -> Int { Int(index.rawValue % Self.pointsKept) }
}
