import IORuntime
import Primitives

/// Formats the status of all nodes for `holdfast status`.
package struct StatusTable: Sendable {
    private let results: [NodeStatusResult]
    package let health: ClusterHealth

    package init(_ results: [NodeStatusResult]) {
        self.results = results
        self.health = ClusterHealth(results)
    }

    package var lines: [String] {
        let caches = CacheTable(self.results)
        let cacheLines = caches.isInUse ? caches.lines + [""] : []
        return self.nodeLines + [""] + self.groupLines + cacheLines + self.closingLines
    }

    /// The node table, which fits 80 columns. Roles and versions appear only if the nodes differ.
    private var nodeLines: [String] {
        let roles = Self.distinct(self.statuses.map(Self.roles)).count > 1
        let versions = Self.distinct(self.statuses.map(\.version)).count > 1
        let heads =
            ["NODE", "ADDRESS", "ZONE", "STATE", "LEADS", "BEHIND", "CHUNKS", "STORED", "FREE"]
            + (roles ? ["ROLES"] : []) + (versions ? ["VERSION"] : [])
        return TextTable.lines(
            [heads]
                + self.results.enumerated().map { place, node in
                    switch node.result {
                    case .failure(let error):
                        let number = self.number(ofSilentNodeAt: place).map { "\($0)" } ?? "-"
                        return [number, node.address.description, "-", "DOWN: \(error)"]
                    case .success(let status):
                        return self.row(status, at: node)
                            + (roles ? [Self.roles(of: status)] : [])
                            + (versions ? [TransferText.printable(status.version)] : [])
                    }
                })
    }

    /// The IDs of all nodes, from the longest member list that any node reported.
    private var members: [UInt32] {
        (self.statuses.compactMap(\.members).max { $0.count < $1.count } ?? []).sorted()
    }

    /// Infers the ID of an unresponsive node, which operators need for commands about it. Returns
    /// `nil` if it is ambiguous.
    ///
    /// `holdfast init` lists nodes in ascending order of ID. If the responding nodes match that
    /// order, the position determines the ID. Otherwise, if only one node is down, it is the
    /// missing member.
    private func number(ofSilentNodeAt place: Int) -> UInt32? {
        let members = self.members
        let isInOrder =
            members.count == self.results.count
            && zip(self.results, members).allSatisfy { ($0.status?.node ?? $1) == $1 }
        if isInOrder { return members[place] }
        let missing = self.silentMembers
        return missing.count == 1 && self.downCount == 1 ? missing[0] : nil
    }

    private var silentMembers: [UInt32] {
        let answering = Set(self.statuses.map(\.node))
        return self.members.filter { !answering.contains($0) }
    }

    private func row(_ status: NodeStatus, at node: NodeStatusResult) -> [String] {
        let groups = status.groups ?? []
        let led = groups.filter { $0.role == "leader" }.map { "\($0.group)" }
        let behind = groups.reduce(0) { $0 + ($1.commit > $1.applied ? $1.commit - $1.applied : 0) }
        let store = status.store
        return [
            "\(status.node)", node.address.description, status.zone, self.state(of: node),
            led.isEmpty ? "-" : led.joined(separator: ","), groups.isEmpty ? "-" : "\(behind)",
            store.map { "\($0.chunks)" } ?? "-",
            store.map { TransferText.size($0.sealedBytes) } ?? "-",
            store.map { TransferText.size($0.freeBytes) } ?? "-",
        ].map { TransferText.printable($0) }
    }

    private func state(of node: NodeStatusResult) -> String {
        let state = self.health.state(of: node).rawValue
        switch node.status?.disk?.space {
        case "low": return state + ", disk low"
        case "exhausted": return state + ", disk full"
        default: return state
        }
    }

    private static func roles(of status: NodeStatus) -> String {
        if let roles = status.roles { return roles.joined(separator: ",") }
        var roles: [String] = []
        if status.groups?.isEmpty == false { roles.append("meta") }
        if status.store != nil { roles.append("store") }
        return roles.isEmpty ? "-" : roles.joined(separator: ",")
    }

    private static func range(_ terms: [UInt64]) -> String {
        guard let low = terms.min(), let high = terms.max() else { return "-" }
        return low == high ? "\(low)" : "\(low)-\(high)"
    }

    /// The group table, with each group's leader and the applied indexes of its replicas.
    private var groupLines: [String] {
        var rows = [["GROUP", "LEADER", "TERM", "APPLIED", "COPIES"]]
        let all = self.statuses.flatMap { status in
            (status.groups ?? []).map { (node: status.node, group: $0) }
        }
        let groups = all.map(\.group.group).sorted()
        for (index, group) in groups.enumerated() where index == 0 || groups[index - 1] != group {
            let copies = all.filter { $0.group.group == group }
            let term = copies.map(\.group.term).max() ?? 0
            let applied = copies.map(\.group.applied)
            rows.append([
                "\(group)", self.health.leader(of: group).map { "\($0)" } ?? "NONE", "\(term)",
                Self.range(applied),
                "\(copies.count)",
            ])
        }
        return rows.count == 1 ? [] : TextTable.lines(rows) + [""]
    }

    private var downCount: Int { self.results.count - self.statuses.count }

    private var closingLines: [String] {
        var lines: [String] = []
        let clusters = Self.distinct(self.statuses.map(\.cluster))
        if clusters.count > 1 {
            lines.append("WARNING: these nodes belong to \(clusters.count) clusters")
        }
        let full = self.statuses.filter { $0.disk.map { $0.space != "ample" } ?? false }
        if !full.isEmpty {
            let needed = full.compactMap(\.disk?.recoveryBytes).max() ?? 0
            lines.append(
                "WARNING: \(full.count) nodes are low on disk space; deletes still work, and "
                    + "writes resume once each has \(TransferText.size(needed)) free")
        }
        lines += self.linkLines + self.recoveringLines + self.leaderlessLines + self.copyLines
        // The guarantee holds for a healthy cluster only.
        lines +=
            self.health.isDegraded
            ? ["DEGRADED: " + self.health.problems.joined(separator: ", ")]
            : Self.distinct(self.statuses.map(\.durability)).map {
                "durability: \(TransferText.printable($0))"
            }
        lines += self.masterKeyLines
        if self.downCount > 0, !self.silentMembers.isEmpty {
            let names = self.silentMembers.map(String.init).joined(separator: ", ")
            lines.append("no response from node \(names)")
        }
        let up = self.statuses.count
        let versions = Self.distinct(self.statuses.map(\.version))
        let running =
            versions.count == 1 ? ", running \(TransferText.printable(versions[0]))" : ""
        lines.append("\(up) of \(self.results.count) nodes responding\(running)")
        return lines
    }

    /// A summary of pending copies, which also names the groups whose leaders didn't respond.
    private var copyLines: [String] {
        let all = self.statuses.flatMap { $0.repairs ?? [] }
        let groups = self.statuses.flatMap { $0.groups ?? [] }
        let unreported = Set(groups.map(\.group)).subtracting(all.map(\.group)).subtracting([0])
        // A new leader hasn't started counting yet.
        let led = unreported.intersection(groups.filter { $0.role == "leader" }.map(\.group))
        let isCounting = !led.isEmpty || all.contains(where: \.isCounting)
        let missing = unreported.subtracting(led).sorted()
        let unknown = "unknown for group " + missing.map(String.init).joined(separator: ", ")
        guard !all.isEmpty || isCounting else {
            return missing.isEmpty ? [] : ["copies: " + unknown]
        }
        func sum(_ value: (NodeStatus.Repairs) -> UInt64) -> UInt64 {
            all.reduce(0) { $0 &+ value($1) }
        }
        var lines: [String] = []
        let lost = sum(\.chunksWithoutCopy)
        if lost > 0 {
            lines.append(
                "WARNING: \(lost) chunks have no known good copy: start the stores "
                    + "that are down")
        }
        let pending = sum(\.copiesPending)
        guard pending > 0 else {
            var state = isCounting ? "being counted" : "none pending"
            let stay = self.downCount == 1 ? "node stays" : "nodes stay"
            if !isCounting, self.downCount > 0 { state += " unless \(self.downCount) \(stay) down" }
            lines.append("copies: " + state + (missing.isEmpty ? "" : ", " + unknown))
            return lines
        }
        var words = [
            "copies: \(pending)\(isCounting ? " or more" : "") pending "
                + "(\(TransferText.size(sum(\.bytesPending))))"
        ]
        let last = sum(\.chunksWithOneCopy)
        if last > 0 { words.append("\(last) chunks with a single copy") }
        if let oldest = all.compactMap(\.oldestSeconds).max() {
            words.append("oldest waiting \(TransferText.span(seconds: oldest))")
        }
        // Groups repair in parallel, so the slowest determines the time left.
        let spans = all.filter { $0.bytesPending > 0 && $0.bytesPerSecond > 0 }
            .map { $0.bytesPending / $0.bytesPerSecond }
        if let longest = spans.max() {
            words.append("\(TransferText.span(seconds: longest)) left")
        }
        if !missing.isEmpty { words.append(unknown) }
        lines.append(words.joined(separator: ", "))
        return lines
    }

    /// Warnings that say who cannot reach whom, and which links lose packets.
    private var linkLines: [String] {
        func lines(_ state: NodeStatus.Link.State, _ verb: String) -> [String] {
            self.health.peers(withLinks: state).map { node, peers in
                "WARNING: node \(node) \(verb) node "
                    + peers.map(String.init).joined(separator: ", ")
            }
        }
        return lines(.down, "cannot reach") + lines(.lossy, "has a lossy link to")
    }

    /// A warning about groups that lack a leader only because nodes are down or cut off.
    private var leaderlessLines: [String] {
        let all = self.statuses.flatMap { $0.groups ?? [] }
        let waiting = Set(self.health.leaderlessGroups).subtracting(
            all.filter { $0.recovering != nil }.map(\.group)
        )
        guard !waiting.isEmpty else { return [] }
        let groups = waiting.sorted().map(String.init).joined(separator: ", ")
        return [
            "WARNING: no leader in group \(groups)"
                + ": its data is unavailable until a majority of its nodes is connected"
        ]
    }

    /// Warnings about replicas that have lost log entries, with advice if their group has no
    /// leader.
    private var recoveringLines: [String] {
        let all = self.statuses.flatMap { status in
            (status.groups ?? []).map { (node: status.node, group: $0) }
        }
        let recovering = all.compactMap { copy in
            copy.group.recovering.map { (node: copy.node, group: copy.group.group, log: $0) }
        }.sorted { ($0.group, $0.node) < ($1.group, $1.node) }
        var lines = recovering.map {
            "WARNING: group \($0.group) on node \($0.node) is recovering: its log reached "
                + "\(TransferText.printable($0.log.previous)) but now ends at "
                + TransferText.printable($0.log.current)
        }
        let leaderless = Set(recovering.map(\.group)).sorted().filter { group in
            !all.contains { $0.group.group == group && $0.group.role == "leader" }
        }
        lines += leaderless.map {
            "WARNING: group \($0) has no leader: start the nodes that are down, since one of them "
                + "may have the lost entries; if all nodes are up, possibly acknowledged entries "
                + "are lost on every disk, and the group's data must be restored from a backup"
        }
        return lines
    }

    /// The progress of a master key rotation, if there is one.
    private var masterKeyLines: [String] {
        let reports = self.results.compactMap(\.masterKeys)
        var lines: [String] = []
        let held = reports.map(\.held)
        let former = Self.distinct(reports.flatMap(\.former))
        let retired = Self.distinct(reports.flatMap(\.retired))
        for key in Self.distinct(reports.compactMap(\.held.last))
        where !reports.contains(where: { $0.active == key })
            && !former.contains(key) && !retired.contains(key)
        {
            let count = held.filter { $0.contains(key) }.count
            lines.append(
                "master key \(TransferText.printable(key)): new, held by \(count) of "
                    + "\(reports.count) responding meta nodes")
        }
        for key in former where !retired.contains(key) {
            lines.append("master key \(TransferText.printable(key)): replaced, still needed")
        }
        let waiting = reports.flatMap(\.waiting)
        for group in Set(waiting.map(\.group)).sorted() {
            let secrets = waiting.filter { $0.group == group }.map(\.secrets).max() ?? 0
            if secrets > 0 {
                lines.append("group \(group): \(secrets) secrets still wrapped by old master keys")
            }
        }
        for key in retired where held.contains(where: { $0.contains(key) }) {
            lines.append(
                "master key \(TransferText.printable(key)): retired, may be dropped")
        }
        return lines
    }

    private var statuses: [NodeStatus] { self.results.compactMap(\.status) }

    private static func distinct(_ texts: [String]) -> [String] {
        var seen: [String] = []
        for text in texts where !seen.contains(text) { seen.append(text) }
        return seen
    }
}

extension NodeStatusResult {
    package var masterKeys: NodeStatus.MasterKeys? { self.status?.masterKeys }

    var status: NodeStatus? {
        switch self.result {
        case .success(let status): status
        case .failure: nil
        }
    }
}
