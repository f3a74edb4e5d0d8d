import ClusterClient
import IORuntime
import PeerTransport
import Primitives
import Telemetry
import Wire

/// Keeps a copy of this node's volumes from taking the original's place under another name.
///
/// To its peers, a copy is as good as the original. Suppose that an operator tries a restore by
/// starting copies of n1, n2 and n3 as t1, t2 and t3. They are refused while the originals run. But
/// if n1 and n2 stop for a minute, n3 accepts t1 and t2. When n1 and n2 return, they accept each
/// other, and two majorities acknowledge writes. So:
///
/// - A node whose name has changed starts only after the meta nodes have found no twin. t1 learns
///   at its start that n1 runs, records that it has lost, and stays out even while n1 is down.
/// - A running node that the majority refuses asks too. If n1 was really moved to t1, the old n1
///   loses when somebody switches it on again.
///
/// It asks over connections that announce no process, which `PeerAdmission` therefore lets pass.
/// See `ops/design/twins.md`.
struct TwinGuard: Sendable {
    /// The time between two rounds. A verdict counts only if two in a row agree, so that the nodes
    /// of a cluster that is just starting can find each other.
    private static let pause: Duration = .seconds(4)
    /// How long a meta node waits for the twin. The asking node waits three times as long.
    private static let callTimeout: Duration = .seconds(2)
    /// The head of a request to look for a twin. An empty one asks only for the callee's name.
    private static let search: [UInt8] = [1]
    private static let exitStatus: Int32 = 1

    let startup: NodeStartup

    private var own: NodeConfiguration { self.startup.configuration }
    private var known: KnownNodes { self.startup.security.known }
    private var directory: String { self.startup.options.identityDirectory }

    /// The recorded names of the other nodes.
    private var others: [NodeID: SocketAddress] {
        self.known.names(besides: self.own).filter { $0.key != self.own.node }
    }

    private var metaNodes: [(node: NodeID, name: SocketAddress)] {
        let contacts = self.known.contacts(besides: self.own)
        return self.others.filter { contacts.contains($0.key) }.sorted { $0.key < $1.key }
            .map { ($0.key, $0.value) }
    }

    // MARK: Starting

    /// Returns when the node may contact its peers, however long that takes. Meanwhile `admin`
    /// passes the liveness probe, and tells the reason at `/readyz`.
    func waitForName(showingOn admin: AdminPort) async throws {
        let (environment, name) = (self.startup.environment, self.own.address)
        let last = try await environment.withFiles {
            try NodeConfiguration.last(in: self.directory, $0)
        }
        // The copies that become a fork have no cluster yet that could accept their names.
        let former = last.flatMap {
            $0.fork == self.own.fork && $0.address != name ? $0.address : nil
        }
        var previous = NameRound.Verdict.unknown
        while true {
            let conflict = try await environment.withFiles {
                try NameConflict.read(from: self.directory, $0)
            }
            let reason: String
            if conflict?.state == .lost {
                if conflict?.name != name { try await self.record(.lost) }
                reason = "another process has this node's identity, and has won"
            } else if let former, !self.others.isEmpty,
                conflict != NameConflict(state: .released, name: name)
            {
                if conflict?.name != name { try await self.record(.waiting) }
                let verdict = self.listsOnlyStrangers ? .unknown : await self.ask()
                defer { previous = verdict }
                if verdict == previous, verdict == .free { break }
                if verdict == previous, verdict != .unknown { try await self.record(.lost) }
                reason =
                    "this node was \(former) and is now \(name), "
                    + (self.listsOnlyStrangers
                        ? "and HOLDFAST_PEERS names none of its former peers"
                        : "and a quorum has yet to confirm that it is gone from there")
            } else {
                // A release is needed until `running.conf` has the new name.
                guard conflict != nil, former == nil else { break }
                try await environment.withFiles {
                    try IdentityFiles.remove(
                        [NodeIdentity.File.nameConflict], from: self.directory, $0)
                }
                break
            }
            try await self.report(reason, on: admin)
            try await self.startup.loop.sleep(for: Self.pause)
        }
        admin.reason = "starting"
    }

    /// Whether the operator has put this node among others than its recorded peers.
    private var listsOnlyStrangers: Bool {
        let listed = self.startup.options.listedPeers
        return !listed.isEmpty && !self.others.values.contains(where: listed.contains)
    }

    private func report(_ reason: String, on admin: AdminPort) async throws {
        let text =
            "waiting: \(reason). To make copies a cluster of their own, set HOLDFAST_FORK. If no "
            + "other copy of this node will run again, run `holdfast node release` here"
        admin.noteProgress(in: self.startup.environment)
        guard admin.reason != text else { return }
        admin.reason = text
        self.startup.logger.warning(text)
        _ = try await admin.serve(
            nil, on: self.own.admin, self.startup.options, in: self.startup.environment)
    }

    private func record(_ state: NameConflict.State) async throws {
        try await self.startup.environment.withFiles {
            try NameConflict(state: state, name: self.own.address).write(into: self.directory, $0)
        }
    }

    // MARK: Running

    /// Ends the process if it has lost to a twin. Until then, it runs forever.
    func watch(_ peers: PeerConnections) async {
        while true {
            do { try await self.startup.loop.sleep(for: Self.pause * 2) } catch { return }
            let metaNodes = self.metaNodes.map(\.node)
            let lost = peers.reachability.count { !$0.isReachable && metaNodes.contains($0.node) }
            guard lost > metaNodes.count / 2, case .taken(let twin) = await self.ask() else {
                continue
            }
            // The twin may be asking at the same moment. Of two that each fall silent before their
            // last question, only one can hear that the other still answers.
            peers.close()
            var reason = "another process has this node's identity, at \(twin)"
            if await self.ask() == .taken(by: twin) {
                do { try await self.record(.lost) } catch { reason += " (\(error))" }
            }
            await self.startup.environment.terminate(status: Self.exitStatus, reason: reason)
        }
    }

    // MARK: Asking and answering

    private func ask() async -> NameRound.Verdict {
        let (loop, metaNodes) = (self.startup.loop, self.metaNodes)
        let peers = PeerConnections(
            environment: self.startup.environment, loop: loop,
            identity: self.own.credentials(as: self.own.node, self.startup.security.peers),
            responder: NoRoleResponder(), limits: self.startup.options.peers)
        defer { peers.close() }
        peers.setAddresses(self.others, routes: self.own.routes)
        let request = PeerRequest(kind: NodeCallKind.names, head: Self.search)
        let deadline = loop.now + Self.callTimeout * 3
        let answers = await metaNodes.concurrentMap { other -> NameAnswer? in
            do {
                let response = try await peers.call(other.node, request, deadline: deadline)
                return try NameAnswer(decoding: response.head)
            } catch { return nil }
        }
        return NameRound(
            name: self.own.address, isMeta: self.own.roles.contains(.meta),
            others: metaNodes.map(\.name), answers: answers
        ).verdict
    }

    /// Answers a node's question. It calls the twin, since an open connection may be a dead one's.
    func answer(_ request: PeerRequest, from node: NodeID, _ peers: any Peers) async -> NameAnswer {
        var answer = NameAnswer(name: self.own.address.description)
        guard request.head == Self.search else { return answer }
        answer.recorded = self.others[node]?.description
        do {
            let response = try await peers.call(
                node, PeerRequest(kind: NodeCallKind.names, head: []),
                deadline: self.startup.loop.now + Self.callTimeout)
            answer.running = try NameAnswer(decoding: response.head).name
        } catch CallError.refused {
            // Release 0.2.0 doesn't know the call, but is evidently running.
            answer.running = answer.recorded
        } catch {
            // No process of that node answers.
        }
        return answer
    }
}
