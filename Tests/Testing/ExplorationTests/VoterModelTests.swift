import Exploration
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

@Suite(.serialized) struct VoterModelTests {
    typealias Bounds = [VoterModel.Event: Int8]

    /// Each further event multiplies the states by up to 30, so the searches combine a few each.
    private static let searches: [(Bounds, isLeaderAhead: Bool)] = [
        ([.damage: 1, .campaign: 2, .proposal: 1], false),
        ([.damage: 1, .campaign: 1, .proposal: 1, .heartbeat: 1], false),
        ([.damage: 1, .campaign: 1, .proposal: 1, .crash: 1, .delay: 1], false),
        ([.damage: 2, .campaign: 1, .proposal: 1, .crash: 1], false),
        ([.restore: 1, .campaign: 1, .heartbeat: 1, .delay: 1], true),
        ([.restore: 1, .campaign: 1, .proposal: 1, .snapshot: 1, .delay: 1], false),
        ([.restore: 1, .campaign: 1, .proposal: 1, .crash: 1], false),
        ([.restore: 1, .campaign: 2, .delay: 1], false),
    ]
    private static let lostEntry = "a leader lacks a committed entry"
    private static let bugs: [(VoterModel.Bug?, PlantedBug?, search: Int, reason: String)] = [
        (nil, .voteTwice, 0, "a second leader"),
        (nil, .voteForStaleLog, 3, Self.lostEntry),
        (.forgetRecoveryTarget, nil, 3, Self.lostEntry),
        (.skipSurvey, nil, 6, Self.lostEntry),
    ]

    @Test(.long) func `no state is unsafe after a voter loses entries`() throws {
        for (bounds, isLeaderAhead) in Self.searches {
            let limits = bounds.map { "\($0.key)=\($0.value)" }.sorted().joined(separator: " ")
            print("3 voters, \(limits) isLeaderAhead=\(isLeaderAhead):", terminator: " ")
            print(try VoterModel(bounds, isLeaderAhead: isLeaderAhead).explore())
        }
    }

    @Test(.long) func `the searches find planted bugs`() {
        for (bug, coreBug, search, reason) in Self.bugs {
            let (bounds, isLeaderAhead) = Self.searches[search]
            let model = VoterModel(bounds, isLeaderAhead: isLeaderAhead, bug: bug)
            let found = #expect(throws: Counterexample.self) {
                try SimulatedHooks(seed: 0, bug: coreBug).whileInstalled { try model.explore() }
            }
            expectEqual(found?.reason, reason)
            print("planted: \(found?.description ?? "not found")")
        }
    }
}
