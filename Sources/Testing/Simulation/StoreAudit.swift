import Catalog
import ChunkStore
import ClusterClient
import IORuntime
import MetaNode
import Node
import OrderedStorage
import Placement
import Primitives
import SimulatedRuntime
import Wire

/// Holds what stores have against what objects name. When nothing is under way any more, every chunk
/// that an object names rests at its homes, its references are counted right, and no other chunk rests
/// anywhere.
package struct StoreAudit: Sendable {
    /// What was found at one moment.
    package struct Findings: Sendable {
        /// What no moment may show: chunks without a row, wrong counts, copies that are not there.
        package var broken: [String] = []
        /// What only a moment may show: bytes that nothing names, on their way to deletion, and copies on
        /// their way home.
        package var leftover: [String] = []
    }

    private let cluster: SimulatedCluster
    private let bucket: BucketName

    package init(cluster: SimulatedCluster, bucket: BucketName) {
        self.cluster = cluster
        self.bucket = bucket
    }

    /// What one view of the group's state knows of chunks.
    private struct Knowledge: Sendable {
        /// The chunks that manifests name, and how often.
        var named: [ChunkKey: UInt64] = [:]
        var states: [ChunkKey: ChunkState] = [:]
    }

    /// Looks again and again until nothing is found, and says what is there at the end.
    package func settle(
        _ sound: [SimulatedNode], within limit: Duration
    ) async throws -> Findings {
        let loop = self.cluster.simulator.loop
        let end = loop.now + limit
        while true {
            let findings = await self.findings(sound)
            let isClean = findings.broken.isEmpty && findings.leftover.isEmpty
            if isClean || loop.now >= end { return findings }
            try await loop.sleep(for: Self.pause)
        }
    }

    private static let pause: Duration = .milliseconds(250)

    /// - Parameter sound: the machines whose disks hold what they should. The first replica among them
    ///   speaks for the group, so the replicas must have come together.
    func findings(_ sound: [SimulatedNode]) async -> Findings {
        var findings = Findings()
        var held: [NodeID: Set<ChunkKey>] = [:]
        for machine in sound {
            guard let node = self.cluster.node(on: machine),
                let chunks = await self.inventory(of: machine)
            else {
                findings.broken.append("\(machine.name) does not say what it holds")
                return findings
            }
            held[node.identity.configuration.node] = Set(chunks)
        }
        let all = held.values.reduce(into: Set<ChunkKey>()) { $0.formUnion($1) }
        guard let reference = sound.first(where: { self.state(on: $0) != nil }),
            let layout = self.cluster.node(on: reference)?.cluster.layout,
            let known = await self.knowledge(of: reference, about: all.sorted())
        else {
            findings.broken.append("no machine says what it knows of chunks")
            return findings
        }
        for (key, state) in known.states.sorted(by: { $0.key < $1.key }) {
            self.examine(key, state, known.named[key], held, layout, &findings)
        }
        return findings
    }

    private func examine(
        _ key: ChunkKey, _ state: ChunkState, _ references: UInt64?,
        _ held: [NodeID: Set<ChunkKey>], _ layout: Layout, _ findings: inout Findings
    ) {
        let holders = held.keys.sorted().filter { held[$0]?.contains(key) == true }
        guard let references else {
            if !holders.isEmpty {
                findings.leftover.append("\(key) rests on \(holders), unnamed: \(state)")
            }
            return
        }
        guard case .present(let row) = state, row.references == references else {
            findings.broken.append("\(key) is named \(references) times: \(state)")
            return
        }
        let missing = row.holders.filter { held[$0]?.contains(key) == false }
        if !missing.isEmpty { findings.broken.append("\(key) is missing on \(missing): \(state)") }
        // A home that is gone for good gets nothing.
        let homes = layout.homes(of: key.name)
        guard homes.allSatisfy({ held[$0] != nil }) else { return }
        if row.repair != nil || row.holders != homes {
            findings.leftover.append("\(key) is on its way to \(homes): \(state)")
        } else if holders != homes {
            findings.leftover.append("\(key) rests on \(holders), and is wanted on \(homes)")
        }
    }

    /// Every chunk that a machine's store has in its index, in order.
    private func inventory(of machine: SimulatedNode) async -> [ChunkKey]? {
        guard let store = self.cluster.node(on: machine)?.store else { return nil }
        let found: [ChunkKey]?? = await self.cluster.ask(machine) {
            var chunks: [ChunkKey] = []
            do throws(ChunkStoreError) {
                while true {
                    let page = try await store.inventory(
                        after: chunks.last?.name, limit: CatalogLimits.chunksPerSweep)
                    if page.isEmpty { return chunks }
                    chunks += page.map { ChunkKey(slot: $0.slot, name: $0.name) }
                }
            } catch { return nil }
        }
        return found ?? nil
    }

    /// What a machine's replica of the bucket's group has applied: all chunks that manifests name,
    /// and the states of those and of `held`.
    private func knowledge(
        of machine: SimulatedNode, about held: [ChunkKey]
    ) async -> Knowledge? {
        guard let state = self.state(on: machine) else { return nil }
        let environment = machine.environment
        let found: Knowledge?? = await self.cluster.ask(machine) {
            await environment.blocking(.disk) { () -> Knowledge? in
                do { return try Self.read(state.store.snapshot(), about: held) } catch {
                    return nil
                }
            }
        }
        return found ?? nil
    }

    /// A machine's replica of the bucket's group, if it votes there.
    private func state(on machine: SimulatedNode) -> GroupState? {
        guard let node = self.cluster.node(on: machine),
            let group = node.cluster.group(owning: self.bucket.slot)
        else { return nil }
        return node.meta?.states[group]
    }

    private static func read(
        _ snapshot: any OrderedSnapshot, about held: [ChunkKey]
    ) throws -> Knowledge? {
        var known = Knowledge()
        let view = CatalogView(snapshot)
        let cursor = snapshot.scan(CatalogFamilies.manifests, .all)
        while let pair = try cursor.next() {
            var key = KeyReader(pair.key)
            let slot = Slot(rawValue: try key.read())
            // Rows of slots that are coming here, or have gone, name nothing.
            guard case .owned = try view.ownership(of: slot) else { continue }
            for chunk in try ManifestRow(decoding: pair.value[...]).chunks {
                known.named[ChunkKey(slot: slot, name: chunk.name), default: 0] += 1
            }
        }
        var rest = Set(known.named.keys).union(held).sorted()[...]
        while !rest.isEmpty {
            let page = Array(rest.prefix(CatalogLimits.chunksPerSweep))
            rest = rest.dropFirst(page.count)
            guard
                let states = try view.answer(AnyQuery(ChunkStatesQuery(page))).found(
                    by: ChunkStatesQuery.self)
            else {
                return nil
            }
            for (key, state) in zip(page, states) { known.states[key] = state }
        }
        return known
    }
}
