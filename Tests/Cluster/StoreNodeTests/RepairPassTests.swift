import Catalog
import Primitives
import StoreNode
import Testing

struct RepairPassTests {
    private static func place(_ priority: CopyPriority, _ counter: UInt64) -> PendingCopyCursor {
        let name = ChunkName(high: 1, low: counter)
        return PendingCopyCursor(priority, key: ChunkKey(slot: Slot(rawValue: 1), name: name))
    }

    @Test func `small copies share a call to a source that answers`() {
        let sizes = [UInt32](repeating: 9_000, count: 40) + [4 << 20, 4 << 20]
        let copies = sizes.map {
            PendingCopy(
                key: Self.place(.margin(0), 1).key, sealedLength: $0,
                sources: [NodeID(1), NodeID(2), NodeID(3)])
        }
        var pass = RepairPass(over: [GroupID(1)], until: Instant(nanoseconds: 1))
        pass.silent = [NodeID(1)]
        pass.listed(PendingCopyPage(asOf: .zero, copies: Page(copies)), of: GroupID(1)) {
            $0 != NodeID(2)
        }
        #expect(pass.batches.map(\.copies.count) == [32, 8, 1, 1])
        #expect(pass.batches.allSatisfy { $0.source == NodeID(3) })
    }

    @Test func `moves overtake repairs, except those of last copies`() {
        let (group, end) = (GroupID(1), Instant(nanoseconds: 1))
        var repairs = RepairPass(over: [group], until: end)
        repairs.passed(group, through: Self.place(.margin(0), 1))
        #expect(!repairs.canYield)
        repairs.passed(group, through: Self.place(.margin(1), 1))
        #expect(repairs.canYield)

        var moves = RepairPass(over: [group], until: end, scope: .moves)
        #expect(moves.next?.after.priority == .margin(2))
        moves.passed(group, through: PendingCopyCursor(.conversion))
        #expect(moves.next?.group == nil)
    }

    @Test func `margins are looked up only where last copies or unreadable chunks may be`() {
        func isLookedUp(_ first: CopyPriority, _ last: CopyPriority) -> Bool {
            RepairPass.mayLackMargin(after: Self.place(first, 1), through: Self.place(last, 2))
        }
        #expect(isLookedUp(.margin(0), .margin(1)) && isLookedUp(.start, .margin(1)))
        #expect(isLookedUp(.margin(2), .unreadable) && isLookedUp(.margin(1), .conversion))
        #expect(!isLookedUp(.margin(1), .margin(2)) && !isLookedUp(.conversion, .conversion))
    }

    @Test func `priorities keep the bytes that rows and cursors have`() {
        let priorities: [CopyPriority] = [.start, .margin(0), .margin(2), .unreadable, .conversion]
        #expect(priorities.map(\.rawValue) == [0, 1, 3, 254, 255])
        #expect((0...UInt8.max).allSatisfy { CopyPriority(rawValue: $0).rawValue == $0 })
    }

    @Test func `the window grows with the disks, and shrinks on a slow network`() {
        let (now, chunk) = (Instant(nanoseconds: 1 << 40), 4 << 20)
        var window = RepairWindow(notBefore: now)
        window.limit(disks: 2, bytesPerSecondEach: 8 * chunk)
        let counts = [0, 0, 2, 2, 2, 2, 0, 0].map { (seconds: Int) -> Int in
            var count = 0
            while window.admit(cost: chunk) { count += 1 }
            for _ in 0..<count {
                window.finished(cost: chunk, bytes: chunk, after: .seconds(seconds), at: now)
            }
            return count
        }
        #expect(counts == [8, 16, 16, 8, 4, 2, 2, 4])
        #expect(window.notBefore == now + .milliseconds(3_750))
    }

    @Test func `a store that missed a part of a holdings scan asks for another`() {
        let (now, group) = (Instant(nanoseconds: 1), GroupID(1))
        let keys = [nil, Self.place(.margin(0), 1).key, Self.place(.margin(0), 2).key, nil]
        for (steps, isDue) in [([0, 1, 1, 2], false), ([0, 2], true), ([1, 2], true)] {
            var schedule = HoldingsSchedule(first: now)
            for step in steps {
                let batch = HoldingsBatch(
                    group: group, after: keys[step], next: keys[step + 1], chunks: [])
                _ = schedule.checked(batch, nextDue: now + .seconds(1))
            }
            #expect(schedule.isDue(group, at: now) == isDue)
        }
    }

    @Test func `a restart puts a checked store in doubt again, but a split doesn't`() {
        let (now, group) = (Instant(nanoseconds: 1), GroupID(1))
        var schedule = HoldingsSchedule(first: now)
        var doubts = [schedule.isChecking([group], at: now)]
        let batch = HoldingsBatch(group: group, after: nil, next: nil, chunks: [])
        _ = schedule.checked(batch, nextDue: now)
        doubts.append(schedule.isChecking([group], at: now))
        doubts.append(schedule.isChecking([group, GroupID(2)], at: now))
        schedule.restart(at: now)
        doubts.append(schedule.isChecking([group], at: now))
        #expect(doubts == [true, false, false, true])
    }

    @Test func `after a loss, scans follow at growing intervals`() {
        let (now, day) = (Instant(nanoseconds: 1), Duration.seconds(86_400))
        var schedule = HoldingsSchedule(first: now + day)
        #expect(schedule.nextDue(after: now, period: day) == now + day)
        schedule.lossReported(at: now)
        #expect(schedule.isDue(GroupID(1), at: now + .seconds(15)))
        #expect(schedule.nextDue(after: now + .seconds(60), period: day) == now + .seconds(240))
        #expect(schedule.nextDue(after: now + day, period: day) == now + day * 2)
    }

    @Test func `chunks with the fewest copies come first across all groups`() {
        // Each group's pending copies in order. Conversions come last.
        var owed: [GroupID: [PendingCopyCursor]] = [
            GroupID(1): [
                Self.place(.margin(0), 1), Self.place(.margin(1), 2), Self.place(.conversion, 3),
            ],
            GroupID(2): [
                Self.place(.margin(0), 4), Self.place(.margin(0), 5), Self.place(.margin(1), 6),
            ],
            GroupID(3): [],
        ]
        var pass = RepairPass(over: owed.keys.sorted(), until: Instant(nanoseconds: 1))
        var order: [CopyPriority] = []
        while let (group, _) = pass.next {
            let page = owed[group, default: []].first
            owed[group]?.removeFirst(page == nil ? 0 : 1)
            if let page { order.append(page.priority) }
            pass.passed(group, through: page)
        }
        // A group is at most a page ahead of the others.
        #expect(order == [.margin(0), .margin(0), .margin(1), .margin(0), .margin(1), .conversion])
    }
}
