import Consensus
import Foundation
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

/// Compares our Raft with etcd's, after `ops/setup/build-etcd-driver`. See `ops/design/etcd.md`.
@Suite(.long, .serialized) struct EtcdComparisonTests {
    private static let seeds = {
        let variables = ProcessInfo.processInfo.environment.compactMapValues { UInt64($0) }
        let first = variables["FIRST_SEED"] ?? 1
        return first..<first + (variables["SEEDS"] ?? 300)
    }()

    @Test(arguments: [
        ("majority_commit", 16), ("majority_vote", 22), ("joint_commit", 50), ("joint_vote", 39),
    ])
    func `a quorum decides etcd's cases as etcd does`(name: String, minCount: Int) throws {
        let path = "/usr/share/gocode/src/go.etcd.io/etcd/raft/quorum/testdata/\(name).txt"
        let text = try String(contentsOfFile: path, encoding: .utf8)
        let cases = text.matches(of: /(?m)^(committed|vote)(.*)\n----\n(?:.+\n)*(.+)/)
        #expect(cases.count >= minCount && cases.count == text.ranges(of: "----").count)
        for (whole, verb, arguments, expected) in cases.map(\.output) {
            var lists: [Substring: [Substring]] = [:]
            for match in arguments.matches(of: /(\w+)=\((.*?)\)/) {
                lists[match.1] = match.2.split { ", ".contains($0) }
            }
            let sets = try ["cfg", "cfgj"].map { key in
                try lists[key, default: []].map { NodeID(try #require(UInt32($0))) }
            }
            guard !sets[0].isEmpty else {  // Difference 9.
                #expect(!Configuration(voters: [], outgoingVoters: sets[1]).isWellFormed)
                continue
            }
            let ids = sets[0] + sets[1].filter { !sets[0].contains($0) }
            let values = Dictionary(
                uniqueKeysWithValues: zip(ids, lists["idx"] ?? lists["votes"] ?? []))
            let quorum = Quorum(voters: sets[0], leaving: sets[1])
            if verb == "vote" {
                let verdict = quorum.verdict { ["y": true, "n": false][values[$0]] }
                let name = [.won: "VoteWon", .lost: "VoteLost", .open: "VotePending"][verdict]
                #expect(name == String(expected), "\(whole)")
            } else {
                let reached = quorum.reached { Int(values[$0] ?? "_") ?? 0 }
                #expect(reached == Int(expected), "\(whole)")
            }
        }
    }

    @Test func `both implementations agree after each step of random scripts`() throws {
        var coverage: [ComparedGroup.Event: Int] = [:]
        for seed in Self.seeds {
            let script = RandomRaftScript(seed: seed)
            try script.run()
            coverage.merge(script.group.coverage, uniquingKeysWith: +)
        }
        for event in ComparedGroup.Event.allCases {
            print("\(event): \(coverage[event, default: 0])")
            #expect(coverage[event, default: 0] >= Self.seeds.count / 5, "\(event) is too rare")
        }
    }

    @Test(arguments: [
        PlantedBug.voteTwice, .voteForStaleLog, .commitOldTerm, .commitWithoutQuorum,
        .readWithoutQuorum, .waitForSilentLeader,
    ])
    func `a planted bug makes the implementations diverge`(bug: PlantedBug) throws {
        for seed in Self.seeds {
            do {
                try SimulatedHooks(seed: seed, bug: bug).whileInstalled {
                    try RandomRaftScript(seed: seed).run()
                }
            } catch {
                guard error is RandomRaftScript.Divergence else { throw error }
                // Without the bug, the same seed must pass.
                try RandomRaftScript(seed: seed).run()
                return print("\(bug): caught by seed \(seed)")
            }
        }
        Issue.record("no seed caught \(bug)")
    }
}
