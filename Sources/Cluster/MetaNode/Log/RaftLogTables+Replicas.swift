import Consensus
import OrderedStorage
import Primitives
import Wire

/// The rows of replicas that are added, restarted after a snapshot, or removed.
extension RaftLogTables {
    /// Each group's row, also those of removed replicas. Blocking.
    package func standings() throws(Failure) -> [GroupID: Standing] {
        let cursor = self.store.scan(Self.hard, .all)
        var standings: [GroupID: Standing] = [:]
        while true {
            let pair: KeyValue?
            do throws(StoreError) { pair = try cursor.next() } catch { throw .store(error) }
            guard let pair else { return standings }
            let group: GroupID
            do throws(FormatError) {
                var key = ByteReader(pair.key)
                group = GroupID(try key.readBigEndian())
                try key.finish()
            } catch { throw .damaged(group: .system, "a group's row has no name: \(error)") }
            do throws(FormatError) { standings[group] = try Self.standing(from: pair.value) } catch
            {
                throw .damaged(group: group, "term and vote cannot be read: \(error)")
            }
        }
    }

    /// Adds to a batch that the group's log is empty and begins after `anchor`, and that its state
    /// is the one of the next generation. This write makes the whole exchange of a replica's state:
    /// before it the old log and the old state are valid, after it the new ones.
    package static func addReset(
        _ reset: Reset, of group: GroupID, _ standing: inout Standing, to batch: inout WriteBatch
    ) {
        batch.delete(Self.log, in: KeyRange(prefix: Self.key(group)))
        standing = Standing(
            hardState: reset.hardState, truncated: reset.anchor, last: reset.anchor,
            stateGeneration: standing.stateGeneration + 1, isRemoved: reset.isRemoval)
        Self.put(standing, of: group, to: &batch)
    }

    /// Adds to a batch that the group's state is refused until another one replaces it.
    static func addRefusalOfState(
        of group: GroupID, _ standing: inout Standing, to batch: inout WriteBatch
    ) {
        standing.isStateRefused = true
        Self.put(standing, of: group, to: &batch)
    }

    /// Adds to a batch that the group's state is the one of the next generation, while the log
    /// stays.
    static func addNextState(
        of group: GroupID, _ standing: inout Standing, to batch: inout WriteBatch
    ) {
        standing.stateGeneration += 1
        standing.isStateRefused = false
        Self.put(standing, of: group, to: &batch)
    }

    /// The rows with which a group starts again.
    package struct Reset: Sendable {
        package let hardState: HardState
        package let anchor: LogAnchor
        package let isRemoval: Bool

        /// After a snapshot.
        package init(_ restart: SnapshotRestart) {
            self.hardState = restart.hardState
            self.anchor = restart.log.truncated
            self.isRemoval = false
        }

        /// Without log and state, after a log that ended at `end`.
        package init(beginningAnew hardState: HardState, from end: LogPosition) {
            self.init(removing: hardState, endingAt: end, isRemoval: false)
        }

        /// Removes the replica from this node. The row keeps its vote and where its log ended. If
        /// the replica is added again, it recovers before it votes.
        package init(removing hardState: HardState, endingAt last: LogPosition) {
            self.init(removing: hardState, endingAt: last, isRemoval: true)
        }

        private init(removing hardState: HardState, endingAt last: LogPosition, isRemoval: Bool) {
            self.hardState = HardState(
                term: hardState.term, vote: hardState.vote, commit: .zero,
                remembered: max(last, hardState.remembered ?? .zero))
            self.anchor = .zero
            self.isRemoval = isRemoval
        }
    }
}
