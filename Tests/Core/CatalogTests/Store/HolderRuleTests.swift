import Catalog
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing

/// Tests which holders a commit may name. A number n means `NodeID(n)`.
@Suite struct HolderRuleTests {
    private func follow(
        _ layout: UInt64, draining: [UInt32] = [], removed: [UInt32] = [], in group: CatalogGroup
    ) throws {
        let rule = HolderRule(
            layout: LayoutVersion(layout), minCopies: 3, draining: draining.map { NodeID($0) },
            removed: removed.map { NodeID($0) })
        try group.apply(operation: FollowLayout(layout: rule.layout, holderRule: rule))
    }

    /// Commits a new chunk, and returns whether it got a row.
    private func records(
        _ holders: [UInt32], placedBy layout: UInt64 = 1, in group: CatalogGroup
    ) throws -> Bool {
        let new = chunk(group.index.rawValue, holders: holders.map { NodeID($0) })
        try group.send(put("a", chunks: [new], placedBy: LayoutVersion(layout)))
        return try group.view.chunk(new.name, in: photos.slot) != nil
    }

    @Test func `a new chunk needs enough holders, none of which is retired`() throws {
        let group = try CatalogGroup.withBucket()
        try self.follow(2, draining: [4], removed: [5], in: group)
        try expectEqual(self.records([1, 2, 3], in: group), true)
        try expectEqual(self.records([1, 2, 4], in: group), false)
        try expectEqual(self.records([1, 2, 4], placedBy: 0, in: group), false)
        try expectEqual(self.records([1, 2, 5], placedBy: 2, in: group), false)
        try expectEqual(self.records([1], in: group), false)
    }

    @Test func `a recorded chunk can be referenced after its first holders have retired`() throws {
        let group = try CatalogGroup.withBucket()
        let old = chunk(1, holders: [NodeID(1), NodeID(2), NodeID(3)])
        try group.send(put("a", chunks: [old]))
        try self.follow(2, draining: [1], in: group)
        try group.send(put("b", chunks: [old]))
        try expectEqual(group.view.chunk(old.name, in: photos.slot)?.references, 2)
    }

    @Test func `a later layout cancels a drain but no removal, in any order`() throws {
        let group = try CatalogGroup.withBucket()
        try self.follow(2, draining: [4], removed: [5], in: group)
        try expectEqual(self.records([1, 2, 4], placedBy: 3, in: group), true)
        try self.follow(3, draining: [3], in: group)
        try self.follow(2, draining: [4], in: group)
        try expectEqual(self.records([1, 2, 4], in: group), true)
        try expectEqual(self.records([1, 2, 3], in: group), false)
        try expectEqual(self.records([1, 2, 5], in: group), false)
    }

    @Test func `a group adopts the rule together with the slots`() throws {
        let group = CatalogGroup()
        let slots = SlotRange(first: photos.slot, last: photos.slot)
        let rule = HolderRule(layout: LayoutVersion(2), minCopies: 3, draining: [NodeID(4)])
        try group.apply(operation: ClearImport(slots: slots, epoch: Epoch(3)))
        try group.apply(operation: AdoptSlots(slots: slots, epoch: Epoch(3), holderRule: rule))
        try expectEqual(group.view.repairLedger().holderRule, rule)
    }

    @Test func `neither a silent store nor a draining home is retired`() throws {
        let states: [NodeState] = [.active, .active, .draining, .silent, .draining]
        let nodes = states.enumerated().map {
            NodeDescriptor(id: NodeID(UInt32($0.offset + 1)), zone: "a", state: $0.element)
        }
        let layout = try Layout(
            version: LayoutVersion(2), replicaCount: 3, partitionBits: 1, nodes: nodes,
            homeSets: [[NodeID(1), NodeID(2), NodeID(3)]], assignment: [0, 0])
        expectEqual(
            HolderRule(layout, nodes: []),
            HolderRule(layout: LayoutVersion(2), minCopies: 3, draining: [NodeID(5)]))
    }
}
