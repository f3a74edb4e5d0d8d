import Consensus
import Foundation
import Primitives
import RaftSimulation
import SimulatedRuntime
import TestSupport

/// Generates a script, runs it on both implementations, and compares them after each step.
///
/// It avoids the intended differences, which `ops/design/etcd.md` numbers.
final class RandomRaftScript {
    struct Divergence: Error, CustomStringConvertible { let description: String }

    private static let stepCount = 500

    let group = ComparedGroup()
    private let seed: UInt64
    private var generator: SeededGenerator
    private let (toEtcd, fromEtcd) = (Pipe(), Pipe())
    private var lines: [String] = []
    /// One side of the network partition.
    private var isolated: [NodeID] = []

    init(seed: UInt64) { (self.seed, self.generator) = (seed, SeededGenerator(seed: seed)) }

    /// - Throws: `Divergence`, with the seed, the script and both states.
    func run() throws {
        let etcd = Process()
        etcd.executableURL = URL(filePath: Checkout.root + "/.build/etcd-driver")
        (etcd.standardInput, etcd.standardOutput) = (self.toEtcd, self.fromEtcd)
        etcd.environment = ["GOMAXPROCS": "1"]
        try etcd.run()
        defer {
            self.toEtcd.fileHandleForWriting.closeFile()
            self.fromEtcd.fileHandleForReading.closeFile()
        }
        try self.compare(.start, [self.pick([1, 2, 3, 3, 4, 5, 5]), self.pick([0, 2])])
        while self.lines.count < Self.stepCount {
            let leaders = ComparedGroup.ids.filter { self.group[$0].replica.role == .leader }
            if leaders.isEmpty || self.generator.chance(0.3) {
                try self.disturb(self.pick(ComparedGroup.ids))
            } else {
                try self.lead(self.group[self.pick(leaders)].replica.status)
            }
        }
    }

    private func disturb(_ id: NodeID) throws {
        let (node, next) = (self.group[id], self.group.packets.count)
        switch self.pick(0..<10) {
        case 0: self.isolated = ComparedGroup.ids.filter { _ in self.generator.chance(0.2) }
        case 1:
            try self.step(.restart, id, max(node.disk.hardState.commit, node.disk.applied).rawValue)
        case 2 where node.replica.applied > node.disk.applied:
            try self.step(.compact, id, node.replica.applied.rawValue)
        case 3...6 where next > 0:
            try self.deliver([self.pick((0..<next).suffix(self.pick([5, 20, 100])))])
        default:
            for other in ComparedGroup.ids {
                let follows = ![nil, other].contains(self.group[other].replica.leader)
                if follows, self.generator.chance(0.8) { try self.step(.expire, other) }
            }
            // Difference 3 excludes those that aren't voters.
            for rival in ComparedGroup.ids where rival == id || self.generator.chance(0.15) {
                guard self.group[rival].replica.members.quorum.contains(rival) else { continue }
                try self.step(.timeout, rival)
            }
            try self.deliver(Array(next..<self.group.packets.count))
        }
    }

    private func lead(_ leader: RaftStatus) throws {
        let (id, unique) = (leader.node, UInt64(self.lines.count))
        let peers = leader.peers.filter { self.connects(id, $0.node) }
        // Differences 7 and 8.
        let isStable = !leader.isChanging && !leader.members.isJoint
        let isReading = self.group.readers.contains(id)
        switch self.pick(0..<16) {
        case 0...3: try self.step(.propose, id, unique)
        case 4 where isStable && !isReading: try self.step(.read, id, unique)
        case 5 where !isReading:
            // Without a joint configuration, etcd's API changes exactly one member.
            let old = ComparedGroup.mask(leader.members.voters)
            let voters = self.generator.chance(0.3) ? old : self.pick(1..<32) | self.pick(0..<32)
            let learners = ComparedGroup.mask(leader.members.learners)
            let next = voters == old ? learners ^ self.pick([1, 2, 4, 8, 16]) : self.pick(0..<32)
            guard voters != old || next & ~voters != learners else { return }
            try self.step(.change, id, voters, next & ~voters)
        case 6 where isStable && leader.transferTarget == nil && !peers.isEmpty:
            let peer = self.pick(peers)
            guard self.group[peer.node].replica.commit >= leader.commit,
                peer.match >= leader.truncated
            else { return }
            try self.step(.transfer, id, UInt64(peer.node.rawValue))
            try self.deliver([self.group.packets.count - 1])
        case 7 where leader.applied > leader.truncated:
            try self.step(.compact, id, leader.applied.rawValue)
        default:
            if !peers.isEmpty { try self.replicate(from: leader, to: self.pick(peers)) }
        }
    }

    private func replicate(from leader: RaftStatus, to peer: RaftStatus.Peer) throws {
        let (disk, follower) = (self.group[leader.node].disk, self.group[peer.node])
        let mayNeedSnapshot = peer.match < leader.truncated
        // Difference 6.
        let learners = disk.members.learners.filter { !disk.members.quorum.contains($0) }
        if mayNeedSnapshot, !(disk.members.voters + learners).contains(peer.node) { return }
        // Limits within what the follower has would expose where a leader probes (difference 1).
        let shared = disk.entries.last { follower.disk.anchor(at: $0.index) == $0.anchor }
        let last = (shared?.index ?? leader.truncated).rawValue + self.pick([0, 1, 2, 99, 99, 99])
        let isDelayed = !mayNeedSnapshot && self.generator.chance(0.2)
        try self.step(
            .replicate, leader.node, UInt64(peer.node.rawValue), last,
            isDelayed ? max(follower.replica.commit, peer.match).rawValue : last)
    }

    /// Delivers most of these packets and of those that they cause, in random order.
    private func deliver(_ numbers: [Int]) throws {
        var waiting = numbers
        while !waiting.isEmpty {
            let number = waiting.remove(at: self.pick(waiting.indices))
            guard self.generator.chance(0.9), self.group.packets[number].allSatisfy(self.admits)
            else { continue }
            let next = self.group.packets.count
            try self.compare(.deliver, [UInt64(number)])
            waiting += next..<self.group.packets.count
        }
    }

    /// Returns whether a message can arrive now, and both implementations mean to treat it alike.
    private func admits(_ sent: Outgoing) -> Bool {
        let (message, receiver) = (sent.message, self.group[sent.to].replica.status)
        guard self.connects(message.from, sent.to) else { return false }
        switch message.body {
        case .preVoteRequest(let request):  // Differences 2 and 3.
            if message.term < receiver.term { return message.term.next != receiver.term }
            return receiver.leader == nil || request.last >= receiver.last.position
        case .preVoteResponse(let response) where message.term <= receiver.term:  // Difference 2.
            return response.campaignTerm == receiver.term.next
                ? response.granted || message.term == receiver.term
                : response.campaignTerm < receiver.term && message.term < receiver.term
        case .preVoteResponse, .voteResponse:  // Difference 6.
            return message.term <= receiver.term || receiver.members.members.contains(message.from)
        case .heartbeatResponse(let response):  // Difference 7.
            return response.mayTakeOver || receiver.transferTarget != message.from
        case .voteRequest, .append, .appendAccepted, .appendRejected, .heartbeat, .timeoutNow,
            .newerTerm, .snapshotOffer, .logSummary:
            return true
        }
    }

    private func connects(_ one: NodeID, _ other: NodeID) -> Bool {
        self.isolated.contains(one) == self.isolated.contains(other)
    }

    private func pick<Value>(_ values: some Collection<Value>) -> Value {
        let offset = Int(self.generator.next() % UInt64(values.count))
        return values[values.index(values.startIndex, offsetBy: offset)]
    }

    private func step(_ verb: ComparedGroup.Verb, _ id: NodeID, _ numbers: UInt64...) throws {
        try self.compare(verb, [UInt64(id.rawValue)] + numbers)
    }

    private func compare(_ verb: ComparedGroup.Verb, _ numbers: [UInt64]) throws {
        let line = numbers.reduce(verb.rawValue) { "\($0) \($1)" } + "\n"
        self.lines.append(line)
        try self.toEtcd.fileHandleForWriting.write(contentsOf: Data(line.utf8))
        let ours = self.group.run(verb, numbers) + "\n"
        var theirs = ""
        while !theirs.hasSuffix("\n") {
            let bytes = self.fromEtcd.fileHandleForReading.availableData
            theirs += bytes.isEmpty ? " exited\n" : String(decoding: bytes, as: UTF8.self)
        }
        if ours == theirs { return }
        let states = "ours:\(ours)etcd:\(theirs)".replacing("|", with: "\n  ")
        throw Divergence(description: "seed \(self.seed)\n\(self.lines.joined())\(states)")
    }
}
