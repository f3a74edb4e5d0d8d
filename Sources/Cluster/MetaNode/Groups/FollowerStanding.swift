import Consensus
import Synchronization

/// Tells other threads whether a replica follows a leader whose history is known to be its own.
///
/// Only then does a read index mean the same entry on both nodes. Say that node 1 returns with 57
/// entries after the others were restored to 50, and have since logged 51 to 53. Its state is past
/// the read index 53, but lacks those three writes. Its `HistoryCheck` fails, so it serves no read.
final class FollowerStanding: Sendable {
    private let confirmed = Atomic(false)

    var isConfirmed: Bool { self.confirmed.load(ordering: .sequentiallyConsistent) }

    func publish(_ driver: GroupDriver) {
        let follows = driver.replica.role != .leader && driver.replica.leader != nil
        self.confirmed.store(
            follows && driver.membership.isHistoryConfirmed && !driver.isHalted,
            ordering: .sequentiallyConsistent)
    }
}
