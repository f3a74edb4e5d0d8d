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

/// Compares the stores' contents with the metadata. In a quiescent cluster, every referenced chunk
/// is on its homes and has the right reference count, and no other chunk is stored.
package struct StoreChecker: Sendable {
    /// The result of one check.
    package struct Findings: Sendable {
        /// Problems that must never occur: chunks without a row, wrong counts, and missing copies.
        package var violations: [String] = []
        /// Problems that must be transient: unreferenced chunks, and copies that are not yet on
        /// their homes.
        package var leftover: [String] = []
    }

    private let cluster: SimulatedCluster
    private let allowsDuplicates: Bool
    /// Whether unreferenced chunks may remain.
    var allowsGarbage = false
    /// The time between two checks of `settle`.
    var pause: Duration = .milliseconds(250)

    /// - Parameter allowsDuplicates: Accepts a chunk on two disks of a node, as after a crash
    ///   during a put that had moved on from a slow disk.
    package init(cluster: SimulatedCluster, allowsDuplicates: Bool = true) {
        self.allowsDuplicates = allowsDuplicates
        self.cluster = cluster
    }

    /// The chunk metadata in one snapshot of the group's state.
    private struct ChunkRows: Sendable {
        /// The number of references from manifests to each chunk.
        var references: [ChunkKey: UInt64] = [:]
        var states: [ChunkKey: ChunkState] = [:]

        /// Describes each referenced chunk that has no row, or another count in it.
        var miscounts: [String] {
            self.states.sorted { $0.key < $1.key }.compactMap { key, state in
                guard let count = self.references[key] else { return nil }
                if case .present(let row) = state, row.references == count { return nil }
                return "\(key) has \(count) references: \(state)"
            }
        }
    }

    /// Compares the reference counts with the manifests, in one running replica of each group.
    ///
    /// They must agree after every entry. Checking only at the end would miss most wrong counts,
    /// since their objects are overwritten or the cluster's own recount corrects them. Call it
    /// between calls of `Simulator.run`.
    func miscounts() throws -> [String] {
        try self.cluster.groups.flatMap { group -> [String] in
            for machine in self.cluster.machines {
                guard let state = self.state(of: group, on: machine) else { continue }
                do {
                    return try Self.read(state.store.snapshot(), about: [])?.miscounts ?? []
                } catch {
                    // A pending crash point can fire during this very read.
                    guard self.cluster.node(on: machine) == nil else { throw error }
                }
            }
            return []
        }
    }

    /// Repeats the check until it is clean or the limit passes, and returns the last findings.
    ///
    /// - Throws: `CancellationError` if the task is cancelled.
    package func settle(
        _ healthy: [SimulatedNode], within limit: Duration
    ) async throws -> Findings {
        let loop = self.cluster.simulator.loop
        let end = loop.now + limit
        while true {
            let findings = await self.findings(healthy)
            let isClean = findings.violations.isEmpty && findings.leftover.isEmpty
            if isClean || loop.now >= end { return findings }
            try await loop.sleep(for: self.pause)
        }
    }

    /// - Parameter healthy: The machines with intact disks. The first replica among them represents
    ///   a group, so the replicas must have converged.
    func findings(_ healthy: [SimulatedNode]) async -> Findings {
        var findings = Findings()
        var held: [ChunkKey: Set<RecordLocation>] = [:]
        let nodes = Set(healthy.map(self.cluster.nodeID))
        for machine in healthy {
            guard let node = self.cluster.node(on: machine),
                let chunks = await self.inventory(of: machine)
            else {
                findings.violations.append("\(machine.name) did not return its inventory")
                return findings
            }
            for key in chunks {
                held[key.with(nil), default: []].insert(
                    RecordLocation(node: node.cluster.node, fragment: key.name.fragment))
            }
        }
        for group in self.cluster.groups where group != .system {
            guard let reference = healthy.first(where: { self.state(of: group, on: $0) != nil }),
                let view = self.cluster.node(on: reference)?.cluster, let layout = view.layout,
                let known = await self.chunkRows(
                    of: group, on: reference,
                    about: held.keys.sorted().filter { view.group(owning: $0.slot) == group })
            else {
                findings.violations.append("no replica of group \(group) returned its chunk rows")
                return findings
            }
            findings.violations += known.miscounts
            for (key, state) in known.states.sorted(by: { $0.key < $1.key }) {
                let stored = held[key] ?? []
                if known.references[key] == nil, !self.allowsGarbage {
                    let holders = stored.map(\.node).sorted()
                    findings.leftover.append("\(key) is unreferenced but on \(holders): \(state)")
                }
                guard known.references[key] != nil, case .present(let row) = state else { continue }
                let missing = row.heldRecords.subtracting(stored).map(\.node).filter(nodes.contains)
                if !missing.isEmpty {
                    findings.violations.append("\(key) is missing on \(missing.sorted()): \(state)")
                }
                if let problem = Self.misplacement(
                    of: key.name, row, stored, on: nodes, by: layout, at: view.clock.time)
                {
                    findings.leftover.append("\(key) \(problem): \(state)")
                }
            }
        }
        guard findings.violations.isEmpty, findings.leftover.isEmpty else { return findings }
        for machine in healthy where !machine.chunkDisks.isEmpty {
            findings.violations += await self.diskProblems(of: machine).map {
                "\(machine.name): \($0)"
            }
        }
        return findings
    }

    /// Checks that each disk is online and has what its index lists.
    private func diskProblems(of machine: SimulatedNode) async -> [String] {
        let disks = self.cluster.node(on: machine)?.store?.disks ?? []
        let names = await self.inventory(of: machine)?.map(\.name) ?? []
        return await self.cluster.run(on: machine) {
            var problems = disks.filter { !$0.isOnline }.map { "\($0.path) is offline" }
            for name in names {
                var copies: [ChunkCheck] = []
                for disk in disks {
                    copies.append(await disk.run { await $0.check(name) } ?? .missing)
                }
                let found = copies.filter { $0 != .missing }
                let isIntact = found.allSatisfy { if case .intact = $0 { true } else { false } }
                if isIntact, found.count == 1 || found.count > 1 && self.allowsDuplicates {
                    continue
                }
                problems.append("the copies of \(name) are \(copies)")
            }
            return problems
        } ?? ["its disks did not answer"]
    }

    /// Returns why a chunk isn't in its form on exactly its homes, unless that needs a lost node.
    private static func misplacement(
        of name: ChunkName, _ row: ChunkRow, _ stored: Set<RecordLocation>, on healthy: Set<NodeID>,
        by layout: Layout, at now: Timestamp
    ) -> String? {
        let policy = layout.coding?.policy
        if layout.nodes.allSatisfy({ $0.state != .active || healthy.contains($0.id) }) {
            let isDue =
                policy?.selects(name, sealedBytes: row.sealedLength, at: now) == true
                && policy?.code.obstacle(on: layout.nodes) == nil
            if isDue || row.coding != nil, row.coding?.code != policy?.code {
                return "is not converted"
            }
        } else if !row.fragments.isEmpty, row.coding?.code != policy?.code || row.coding == nil {
            return nil
        }
        let homes = row.coding == nil ? layout.homes(of: name) : layout.fragmentHomes(of: name)
        guard healthy.isSuperset(of: homes + (row.coding == nil ? [] : row.nodes)) else {
            return nil
        }
        if row.records.contains(where: { $0.repair != nil })
            || row.heldRecords.map(\.node).sorted() != homes
        {
            return "is being moved to \(homes)"
        }
        return stored == row.heldRecords ? nil : "is stored on \(stored.map(\.node).sorted())"
    }

    /// Returns all chunks in the indexes of a machine's disks, in order.
    private func inventory(of machine: SimulatedNode) async -> [ChunkKey]? {
        guard let store = self.cluster.node(on: machine)?.store else { return nil }
        let found: [ChunkKey]?? = await self.cluster.run(on: machine) {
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

    /// Reads the references of all manifests from a machine's replica, and the states of the
    /// referenced and the `held` chunks.
    private func chunkRows(
        of group: GroupID, on machine: SimulatedNode, about held: [ChunkKey]
    ) async -> ChunkRows? {
        guard let state = self.state(of: group, on: machine) else { return nil }
        let environment = machine.environment
        let found: ChunkRows?? = await self.cluster.run(on: machine) {
            await environment.blocking(.disk) { () -> ChunkRows? in
                do { return try Self.read(state.store.snapshot(), about: held) } catch {
                    return nil
                }
            }
        }
        return found ?? nil
    }

    private func state(of group: GroupID, on machine: SimulatedNode) -> GroupState? {
        self.cluster.node(on: machine)?.meta?.states[group]
    }

    private static func read(
        _ snapshot: any OrderedSnapshot, about held: [ChunkKey]
    ) throws -> ChunkRows? {
        var known = ChunkRows()
        let view = CatalogView(snapshot)
        let cursor = snapshot.scan(CatalogFamilies.manifests, .all)
        while let pair = try cursor.next() {
            var key = KeyReader(pair.key)
            let slot = Slot(rawValue: try key.read())
            // Rows of slots that are moving in or have moved away don't count as references.
            guard case .owned = try view.ownership(of: slot) else { continue }
            for chunk in try ManifestRow(decoding: pair.value[...]).chunks {
                known.references[ChunkKey(slot: slot, name: chunk.name), default: 0] += 1
            }
        }
        var rest = Set(known.references.keys).union(held).sorted()[...]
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
