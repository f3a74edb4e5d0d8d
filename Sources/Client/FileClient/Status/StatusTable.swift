import IORuntime
import Primitives

/// The answers of all nodes as a table that a user can read.
package struct StatusTable: Sendable {
    private let asked: [AskedNode]

    package init(_ asked: [AskedNode]) { self.asked = asked }

    package var allAnswered: Bool { self.asked.allSatisfy { $0.status != nil } }

    package var lines: [String] {
        self.nodeLines + [""] + self.groupLines + self.closingLines
    }

    /// Fits 80 columns. Roles and versions have columns only if the nodes differ in them.
    private var nodeLines: [String] {
        let roles = Self.distinct(self.statuses.map(Self.roles)).count > 1
        let versions = Self.distinct(self.statuses.map(\.version)).count > 1
        let heads =
            ["NODE", "ADDRESS", "ZONE", "STATE", "LEADS", "BEHIND", "CHUNKS", "STORED", "FREE"]
            + (roles ? ["ROLES"] : []) + (versions ? ["VERSION"] : [])
        return TextTable.lines(
            [heads]
                + self.asked.enumerated().map { place, node in
                    switch node.answer {
                    case .failure(let error):
                        let number = self.number(ofSilentNodeAt: place).map { "\($0)" } ?? "-"
                        return [number, node.address.description, "-", "DOWN: \(error)"]
                    case .success(let status):
                        return Self.row(status, at: node)
                            + (roles ? [Self.roles(of: status)] : [])
                            + (versions ? [TransferText.printable(status.version)] : [])
                    }
                })
    }

    /// All nodes of the cluster, from the answer that lists most of them.
    private var members: [UInt32] {
        (self.statuses.compactMap(\.members).max { $0.count < $1.count } ?? []).sorted()
    }

    /// The number of a node that does not answer, which commands about this node need; nil if it
    /// is not certain.
    ///
    /// `holdfast init` lists all nodes by ascending number. If all nodes that answer are in that
    /// order, the place gives the number. Otherwise, if a single node is silent, it is the member
    /// that is missing.
    private func number(ofSilentNodeAt place: Int) -> UInt32? {
        let members = self.members
        let isInOrder =
            members.count == self.asked.count
            && zip(self.asked, members).allSatisfy { ($0.status?.node ?? $1) == $1 }
        if isInOrder { return members[place] }
        let silent = self.silentMembers
        return silent.count == 1 && self.downCount == 1 ? silent[0] : nil
    }

    private var silentMembers: [UInt32] {
        let answering = Set(self.statuses.map(\.node))
        return self.members.filter { !answering.contains($0) }
    }

    private static func row(_ status: NodeStatus, at node: AskedNode) -> [String] {
        let groups = status.groups ?? []
        let led = groups.filter { $0.role == "leader" }.map { "\($0.group)" }
        let behind = groups.reduce(0) { $0 + ($1.commit > $1.applied ? $1.commit - $1.applied : 0) }
        let store = status.store
        return [
            "\(status.node)", node.address.description, status.zone, Self.state(of: status),
            led.isEmpty ? "-" : led.joined(separator: ","), groups.isEmpty ? "-" : "\(behind)",
            store.map { "\($0.chunks)" } ?? "-",
            store.map { TransferText.size($0.sealedBytes) } ?? "-",
            store.map { TransferText.size($0.freeBytes) } ?? "-",
        ].map { TransferText.printable($0) }
    }

    private static func state(of status: NodeStatus) -> String {
        let state = status.ready == false ? "joining" : "up"
        switch status.disk?.space {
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

    /// One line for each group: its leader, and how much its replicas have applied.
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
                "\(group)", self.leader(of: group).map { "\($0)" } ?? "NONE", "\(term)",
                Self.range(applied),
                "\(copies.count)",
            ])
        }
        return rows.count == 1 ? [] : TextTable.lines(rows) + [""]
    }

    private var downCount: Int { self.asked.count - self.statuses.count }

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
                "WARNING: \(full.count) nodes are short of disk space; deletes go on, and writes "
                    + "do again once \(TransferText.size(needed)) are free there")
        }
        lines += self.recoveringLines + self.leaderlessLines + self.copyLines
        for promise in Self.distinct(self.statuses.map(\.promise)) {
            // The promise counts from all nodes, so the nodes that are down are already losses.
            let down = self.downCount == 0 ? "" : "; \(self.downCount) down now"
            lines.append("promise: \(TransferText.printable(promise))\(down)")
        }
        lines += self.masterKeyLines
        if self.downCount > 0, !self.silentMembers.isEmpty {
            let names = self.silentMembers.map(String.init).joined(separator: ", ")
            lines.append("no answer from node \(names)")
        }
        let up = self.statuses.count
        let versions = Self.distinct(self.statuses.map(\.version))
        let running =
            versions.count == 1 ? ", running \(TransferText.printable(versions[0]))" : ""
        lines.append("\(up) of \(self.asked.count) nodes answer\(running)")
        return lines
    }

    /// The missing copies in all groups whose leaders answer, and the groups whose leaders do not.
    private var copyLines: [String] {
        let all = self.statuses.flatMap { $0.repairs ?? [] }
        let groups = self.statuses.flatMap { $0.groups ?? [] }
        let untold = Set(groups.map(\.group)).subtracting(all.map(\.group)).subtracting([0])
        // A new leader has not counted yet.
        let led = untold.intersection(groups.filter { $0.role == "leader" }.map(\.group))
        let isCounting = !led.isEmpty || all.contains(where: \.isCounting)
        let silent = untold.subtracting(led).sorted()
        let unknown = "not known of group " + silent.map(String.init).joined(separator: ", ")
        guard !all.isEmpty || isCounting else {
            return silent.isEmpty ? [] : ["copies: " + unknown]
        }
        func sum(_ value: (NodeStatus.Repairs) -> UInt64) -> UInt64 {
            all.reduce(0) { $0 &+ value($1) }
        }
        var lines: [String] = []
        let lost = sum(\.chunksWithoutCopy)
        if lost > 0 {
            lines.append(
                "WARNING: no copy that is known to be sound of \(lost) chunks: start the stores "
                    + "that are down")
        }
        let owed = sum(\.copiesOwed)
        guard owed > 0 else {
            var state = isCounting ? "being looked over" : "none to be made"
            let stay = self.downCount == 1 ? "node stays" : "nodes stay"
            if !isCounting, self.downCount > 0 { state += " unless \(self.downCount) \(stay) down" }
            lines.append("copies: " + state + (silent.isEmpty ? "" : ", " + unknown))
            return lines
        }
        var words = [
            "copies: \(owed) to be made\(isCounting ? " or more" : "") "
                + "(\(TransferText.size(sum(\.bytesOwed))))"
        ]
        let last = sum(\.chunksWithOneCopy)
        if last > 0 { words.append("\(last) chunks have a single one") }
        if let oldest = all.compactMap(\.oldestSeconds).max() {
            words.append("oldest since \(TransferText.span(seconds: oldest))")
        }
        // Groups are repaired at the same time, so the slowest one decides.
        let spans = all.filter { $0.bytesOwed > 0 && $0.bytesPerSecond > 0 }
            .map { $0.bytesOwed / $0.bytesPerSecond }
        if let longest = spans.max() {
            words.append("\(TransferText.span(seconds: longest)) left")
        }
        if !silent.isEmpty { words.append(unknown) }
        lines.append(words.joined(separator: ", "))
        return lines
    }

    /// The leader of a group, as reported by itself, or by a follower if the leader was not asked.
    private func leader(of group: UInt32) -> UInt32? {
        let all = self.statuses.flatMap { status in
            (status.groups ?? []).filter { $0.group == group }
                .map { (node: status.node, group: $0) }
        }
        let latest = all.filter { $0.group.term == all.map(\.group.term).max() }
        return latest.first { $0.group.role == "leader" }?.node
            ?? latest.compactMap(\.group.leader).first { $0 != 0 }
    }

    /// Groups without a leader that only wait for nodes that are down.
    private var leaderlessLines: [String] {
        let all = self.statuses.flatMap { $0.groups ?? [] }
        let waiting = Set(all.map(\.group)).subtracting(
            all.filter { $0.recovering != nil }.map(\.group)
        ).filter { self.leader(of: $0) == nil }
        guard !waiting.isEmpty else { return [] }
        return [
            "WARNING: no leader in group \(waiting.sorted().map(String.init).joined(separator: ", "))"
                + ": what is there can neither be read nor written until most of its nodes run"
        ]
    }

    /// Replicas whose logs have lost entries, and what to do if a group has no leader because of
    /// them.
    private var recoveringLines: [String] {
        let all = self.statuses.flatMap { status in
            (status.groups ?? []).map { (node: status.node, group: $0) }
        }
        let lacking = all.compactMap { copy in
            copy.group.recovering.map { (node: copy.node, group: copy.group.group, log: $0) }
        }.sorted { ($0.group, $0.node) < ($1.group, $1.node) }
        var lines = lacking.map {
            "WARNING: group \($0.group) on node \($0.node) is recovering: its log had reached "
                + "\(TransferText.printable($0.log.held)), and holds "
                + TransferText.printable($0.log.holds)
        }
        let leaderless = Set(lacking.map(\.group)).sorted().filter { group in
            !all.contains { $0.group.group == group && $0.group.role == "leader" }
        }
        lines += leaderless.map {
            "WARNING: group \($0) has no leader: start the nodes that are down, for whoever holds "
                + "what these logs had held will lead; if all are up, entries that may have been "
                + "acknowledged are gone from every disk, and its data has to come from a backup"
        }
        return lines
    }

    /// The progress of a rotation of the master key; empty if there is none.
    private var masterKeyLines: [String] {
        let reports = self.asked.compactMap(\.masterKeys)
        var lines: [String] = []
        let held = reports.map(\.held)
        let former = Self.distinct(reports.flatMap(\.former))
        let retired = Self.distinct(reports.flatMap(\.retired))
        for key in Self.distinct(reports.compactMap(\.held.last))
        where !reports.contains(where: { $0.inForce == key })
            && !former.contains(key) && !retired.contains(key)
        {
            let count = held.filter { $0.contains(key) }.count
            lines.append(
                "master key \(TransferText.printable(key)): new, held by \(count) of "
                    + "\(reports.count) meta nodes that answer")
        }
        for key in former where !retired.contains(key) {
            lines.append("master key \(TransferText.printable(key)): replaced, still needed")
        }
        let waiting = reports.flatMap(\.waiting)
        for group in Set(waiting.map(\.group)).sorted() {
            let secrets = waiting.filter { $0.group == group }.map(\.secrets).max() ?? 0
            if secrets > 0 {
                lines.append("group \(group): \(secrets) secrets wait under older master keys")
            }
        }
        for key in retired where held.contains(where: { $0.contains(key) }) {
            lines.append(
                "master key \(TransferText.printable(key)): retired, may be dropped")
        }
        return lines
    }

    private var statuses: [NodeStatus] { self.asked.compactMap(\.status) }

    private static func distinct(_ texts: [String]) -> [String] {
        var seen: [String] = []
        for text in texts where !seen.contains(text) { seen.append(text) }
        return seen
    }
}

extension AskedNode {
    package var masterKeys: NodeStatus.MasterKeys? { self.status?.masterKeys }

    var status: NodeStatus? {
        switch self.answer {
        case .success(let status): status
        case .failure: nil
        }
    }
}
