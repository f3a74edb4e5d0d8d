import Consensus
import OrderedStorage
import Primitives

/// Metadata changes for replicas that are added, reset by a snapshot, or removed.
extension RaftLogTables {
    /// Returns every group's metadata, including that of removed replicas. Blocking.
    package func allMetadata() throws(Failure) -> [GroupID: Metadata] {
        let cursor = self.store.scan(Self.hard, .all)
        var allMetadata: [GroupID: Metadata] = [:]
        while true {
            let pair: KeyValue?
            do throws(StoreError) { pair = try cursor.next() } catch { throw .store(error) }
            guard let pair else { return allMetadata }
            let group: GroupID
            do throws(FormatError) {
                var key = ByteReader(pair.key)
                group = GroupID(try key.readBigEndian())
                try key.finish()
            } catch { throw .damaged(group: .system, "invalid key in the log metadata: \(error)") }
            do throws(FormatError) {
                allMetadata[group] = try Self.metadata(from: pair.value)
            } catch {
                throw .damaged(group: group, "term and vote cannot be read: \(error)")
            }
        }
    }

    /// Adds a reset to a batch: an empty log after the anchor, and the next state generation. This
    /// write is the commit point for replacing a replica's state.
    package static func addReset(
        _ reset: Reset, of group: GroupID, _ metadata: inout Metadata, to batch: inout WriteBatch
    ) {
        batch.delete(Self.log, in: KeyRange(prefix: Self.key(group)))
        // A snapshot continues the replica's history, but a replica that starts over may get
        // another.
        if reset.anchor == .zero { batch.delete(Self.log, in: TermBoundary.keys(of: group)) }
        metadata = Metadata(
            hardState: reset.hardState, truncated: reset.anchor, last: reset.anchor,
            stateGeneration: metadata.stateGeneration + 1, isRemoved: reset.isRemoval)
        Self.put(metadata, of: group, to: &batch)
    }

    /// Adds to a batch that the group's state is rejected until a snapshot replaces it.
    static func addStateRejection(
        of group: GroupID, _ metadata: inout Metadata, to batch: inout WriteBatch
    ) {
        metadata.isStateRejected = true
        Self.put(metadata, of: group, to: &batch)
    }

    /// Adds a switch to the next state generation to a batch, keeping the log.
    static func addNextState(
        of group: GroupID, _ metadata: inout Metadata, to batch: inout WriteBatch
    ) {
        metadata.stateGeneration += 1
        metadata.isStateRejected = false
        Self.put(metadata, of: group, to: &batch)
    }

    /// The metadata with which a replica restarts.
    package struct Reset: Sendable {
        package let hardState: HardState
        package let anchor: LogAnchor
        package let isRemoval: Bool

        /// Creates a reset for an installed snapshot.
        package init(_ restart: SnapshotRestart) {
            self.hardState = restart.hardState
            self.anchor = restart.log.truncated
            self.isRemoval = false
        }

        /// Creates a reset that discards the state and the log. It keeps the vote and the log's
        /// end, so that the replica recovers before it votes, also if it is added again.
        ///
        /// - Parameter isRemoval: `false` if the replica stays on this node, and is rebuilt.
        package init(
            removing hardState: HardState, endingAt last: LogPosition, isRemoval: Bool = true
        ) {
            self.hardState = HardState(
                term: hardState.term, vote: hardState.vote, commit: .zero,
                recoveryTarget: max(last, hardState.recoveryTarget ?? .zero))
            self.anchor = .zero
            self.isRemoval = isRemoval
        }
    }
}
