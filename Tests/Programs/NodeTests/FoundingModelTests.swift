import Catalog
import ClusterClient
import IORuntime
import Node
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

/// Runs `FoundingRound` in random interleavings. Each answer and each write is an event of its own,
/// so nodes decide on stale answers, and crash or lose their volumes before they act.
@Suite struct FoundingModelTests {
    private struct Peer {
        let key: TokenHash
        var promise: FoundingPromise?
        var cluster: ClusterID?
        /// The round so far, and an identity that isn't written yet. A crash loses both.
        var answers: [Int: FoundingAnswer] = [:]
        var granted: ClusterID?
    }

    private struct Model {
        let names: [SocketAddress]
        let list: TokenHash
        var peers: [Peer]
        var generator: SeededGenerator
        var founders: [ClusterID: [TokenHash]] = [:]
        /// How many nodes have ever had an identity of each cluster.
        var memberCounts: [ClusterID: Int] = [:]
        var violations: [String] = []

        init(count: Int, seed: UInt64) {
            let names = (0..<count).map { SocketAddress(host: "n\($0)", port: 1) }
            self.names = names
            self.list = FoundingRound.digest(of: names)
            self.peers = names.map { Peer(key: TokenHash(of: $0.host)) }
            self.generator = SeededGenerator(seed: seed)
        }

        mutating func empty(_ node: Int) {
            self.peers[node] = Peer(key: TokenHash(of: self.peers[node].key.sha256))
        }

        mutating func crash(_ node: Int) {
            self.peers[node].answers = [:]
            self.peers[node].granted = nil
        }

        mutating func advance(_ node: Int, isCutOff: Bool) {
            let peer = self.peers[node]
            guard peer.cluster == nil else { return }
            if let cluster = peer.granted { return self.install(cluster, on: node) }
            let unasked: [Int] = self.names.indices.filter { peer.answers[$0] == nil }
            if let other = self.generator.pick(unasked) {
                let answer: FoundingAnswer = isCutOff ? .unavailable("") : self.answer(of: other)
                self.peers[node].answers[other] = answer
                return
            }
            self.peers[node].answers = [:]
            let round = FoundingRound(
                key: peer.key, promise: peer.promise, peers: self.names,
                answers: self.names.indices.compactMap { peer.answers[$0] })
            switch round.step {
            case .wait: break
            case .promise(let promise): self.peers[node].promise = promise
            case .found(let cluster, let founders):
                if self.founders[cluster] != nil { self.violations.append("founded twice") }
                self.founders[cluster] = founders.map { $0.key }
                self.install(cluster, on: node)
            case .join(let cluster, _, _):
                let isFounder = self.founders[cluster]?.contains(peer.key) == true
                let needed = isFounder ? 1 : self.names.count / 2 + 1
                let members = self.peers.filter { $0.cluster == cluster }
                if members.count >= needed { self.peers[node].granted = cluster }
            }
        }

        private func answer(of node: Int) -> FoundingAnswer {
            let peer = self.peers[node]
            if let cluster = peer.cluster { return .member(cluster) }
            return .empty(
                EmptyPeer(
                    key: peer.key, list: self.list, address: "n\(node):1",
                    promised: peer.promise?.cluster)
            )
        }

        private mutating func install(_ cluster: ClusterID, on node: Int) {
            self.peers[node].cluster = cluster
            self.memberCounts[cluster, default: 0] += 1
            for (other, keys) in self.founders where other != cluster {
                let hadQuorum = self.memberCounts[other, default: 0] > self.names.count / 2
                let isKept = self.peers.contains { peer in
                    peer.cluster == other || (hadQuorum && keys.contains(peer.key))
                }
                if isKept { self.violations.append("a second cluster") }
            }
        }
    }

    @Test(arguments: [3, 5])
    func `no interleaving founds a second cluster, or stalls after losing a minority`(count: Int) {
        var refoundedCount = 0
        for seed in 1...Tier.pick(150, long: 10_000) {
            var model = Model(count: count, seed: UInt64(seed))
            var emptied: Set<Int> = []
            for _ in 0..<count * 12 {
                let node = model.generator.below(count)
                for _ in 0...model.generator.below(2 * count) {
                    let isCutOff = model.generator.chance(0.02)
                    model.advance(node, isCutOff: isCutOff)
                }
                if model.generator.chance(0.05) { model.crash(node) }
                // The most dangerous losses are those of the first members.
                let risk: Double = model.peers[node].cluster == nil ? 0.01 : 0.2
                guard model.generator.chance(risk) else { continue }
                model.empty(node)
                emptied.insert(node)
            }
            for _ in 0..<8 * (count + 2) {
                for node in 0..<count { model.advance(node, isCutOff: false) }
            }
            expectEqual(model.violations, [], "seed \(seed)")
            let isComplete = model.peers.allSatisfy { $0.cluster != nil }
            expectTrue(isComplete || emptied.count > count / 2, "seed \(seed)")
            if model.founders.count > 1 { refoundedCount += 1 }
        }
        expectTrue(refoundedCount > 0)
    }
}
