import Catalog
import ClusterClient
import IORuntime
import Node
import Primitives
import SimulatedRuntime

/// Slot moves during a run.
extension SimulatedCluster {
    /// Asks group 0 to move slots. Returns `nil` if it has no leader or doesn't reply.
    package func moveSlots(_ slots: SlotRange, to group: GroupID) async -> MoveSlots.Outcome? {
        await self.submit(MoveSlots(slots: slots, to: group))
    }

    /// Waits until all moves have finished and every node has the current group table. Returns
    /// `false` on a timeout.
    package func awaitSlotMoves(within limit: Duration) async -> Bool {
        await self.simulator.poll(every: .milliseconds(250), within: limit) {
            guard let table = await self.groupTable(), table.moves.isEmpty else { return false }
            return self.running.allSatisfy {
                self.node(on: $0)?.cluster.groupTable?.version == table.version
            }
        }
    }

    /// Repeatedly moves the slot of one of the buckets to a random group, until `end`.
    func moveSlots(
        of buckets: [BucketName], until end: Instant, _ seed: SeededGenerator
    ) async {
        var generator = seed
        while self.simulator.now < end {
            let pause = generator.duration(in: .zero...(.seconds(3)))
            do { try await self.simulator.loop.sleep(for: pause) } catch { return }
            guard let bucket = generator.pick(buckets), let table = await self.groupTable() else {
                continue
            }
            let owner = table.group(owning: bucket.slot)
            let others = table.groups.map(\.id).filter { $0 != .system && $0 != owner }
            guard let group = generator.pick(others) else { continue }
            _ = await self.moveSlots(SlotRange(first: bucket.slot, last: bucket.slot), to: group)
        }
    }
}
