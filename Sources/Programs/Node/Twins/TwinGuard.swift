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
///   loses when somebody switches it on again. Meanwhile, whoever has seen that move refuses it.
///
/// It asks over connections that declare no process, which `PeerAdmission` therefore lets pass.
/// See `ops/design/twins.md`.
struct TwinGuard: Sendable {
    /// The time between two rounds. A verdict counts only if two in a row agree, so that the nodes
    /// of a cluster that is just starting can find each other.
    private static let pause: Duration = .seconds(4)
    /// How long a meta node waits for the twin. The asking node waits three times as long.
    private static let callTimeout: Duration = .seconds(2)
    /// The head of a request that has the callee call the asking node's ID, and report who answers.
    ///
    /// A request with an empty head asks only for the callee's own name.
    private static let search: [UInt8] = [1]
    /// Says that the caller may have its name, even if that is a former one.
    private static let claim: [UInt8] = [2]
    private static let exitStatus: Int32 = 1

    let startup: NodeStartup

    private var own: NodeConfiguration { self.startup.configuration }
    private var known: KnownNodes { self.startup.security.known }
    private var directory: String { self.startup.options.identityDirectory }

    /// The recorded names of the other nodes.
    private var others: [NodeID: SocketAddress] {
        self.known.names(besides: self.own).filter { $0.key != self.own.node }
    }

    /// The other meta nodes. The only meta node of a cluster must rely on its stores and edges.
    private var witnesses: [(node: NodeID, name: SocketAddress)] {
        let (others, contacts) = (self.others, self.known.contacts(besides: self.own))
        let metaNodes = others.filter { contacts.contains($0.key) }
        return (metaNodes.isEmpty ? others : metaNodes).sorted { $0.key < $1.key }
            .map { ($0.key, $0.value) }
    }

    /// Returns whether most witnesses are silent, or refuse this node.
    private func isIsolated(_ peers: PeerConnections) -> Bool {
        let nodes = self.witnesses.map(\.node)
        return peers.reachability.count { !$0.isReachable && nodes.contains($0.node) }
            > nodes.count / 2
    }

    // MARK: Starting

    /// Returns when the node may contact its peers, however long that takes. Meanwhile `admin`
    /// passes the liveness probe, and tells the reason at `/readyz`.
    func waitForName(showingOn admin: AdminPort) async throws {
        let (environment, name) = (self.startup.environment, self.own.address)
        let last = try await environment.withFiles {
            try NodeConfiguration.last(in: self.directory, $0)
        }
        // A copy that has just become a fork has a new name too, but needs no check: it and the
        // originals refuse each other. A node without peers has nobody to ask. Forks are compared
        // by name, since a copy of a live fork forgets the originals that it lists as peers.
        let isRenamed =
            last.map { $0.address != name && $0.fork?.name == self.own.fork?.name } == true
            && !self.others.isEmpty
        var previous = NameRound.Verdict.unknown
        while true {
            let conflict = try await environment.withFiles {
                try NameConflict.read(from: self.directory, $0)
            }
            guard isRenamed || conflict != nil else { return }
            if conflict == NameConflict(state: .released, name: name) { break }
            // The operator has taken back a new name that was never accepted.
            if !isRenamed, conflict?.state == .waiting, conflict?.name != name { break }
            let isLost = conflict?.state == .lost
            if conflict?.name != name { try await self.record(isLost ? .lost : .waiting) }
            var reason = "another process has this node's identity, and has won"
            if !isLost, isRenamed, self.listsOnlyStrangers {
                reason = "this node is now \(name), and HOLDFAST_PEERS has none of its former peers"
            } else if !isLost {
                let verdict = await self.ask().verdict
                if verdict == previous, verdict == .free { break }
                if verdict == previous, verdict != .unknown { try await self.record(.lost) }
                previous = verdict
                reason =
                    "this node is now \(name), and no quorum has yet found its last name silent"
            }
            try await self.report(reason, on: admin)
            try await self.startup.loop.sleep(for: Self.pause)
        }
        // Peers refuse a name from which they have seen this node move. If it has moved back to
        // one, they would keep refusing it unless they forget its former names.
        _ = await self.ask(Self.claim)
        try await environment.withFiles {
            try IdentityFiles.remove([NodeIdentity.File.nameConflict], from: self.directory, $0)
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

    /// Ends the process if the cluster knows this node under another name. Until then, it runs on.
    func watch(_ peers: PeerConnections) async {
        while true {
            do { try await self.startup.loop.sleep(for: Self.pause * 2) } catch { return }
            guard self.isIsolated(peers), await self.ask().hasMoved else { continue }
            // The twin may be asking at the same moment. Of two that each fall silent before their
            // last question, only one can hear that the other still answers.
            peers.close()
            var (state, reason) = (
                NameConflict.State.waiting, "this node has moved to another name"
            )
            if case .taken(let twin) = await self.ask().verdict {
                (state, reason) = (.lost, "another process has this node's identity, at \(twin)")
            }
            do { try await self.record(state) } catch { reason += " (\(error))" }
            await self.startup.environment.terminate(status: Self.exitStatus, reason: reason)
        }
    }

    // MARK: Asking and answering

    private func ask(_ head: [UInt8] = Self.search) async -> NameRound {
        let (loop, witnesses) = (self.startup.loop, self.witnesses)
        let peers = PeerConnections(
            environment: self.startup.environment, loop: loop,
            identity: self.own.credentials(as: self.own.node, self.startup.security.peers),
            responder: NoRoleResponder(), limits: self.startup.options.peers)
        defer { peers.close() }
        peers.setAddresses(self.others, routes: self.own.routes)
        let request = PeerRequest(kind: NodeCallKind.names, head: head)
        let deadline = loop.now + Self.callTimeout * 3
        let answers = await witnesses.concurrentMap { other -> NameAnswer? in
            do {
                let response = try await peers.call(other.node, request, deadline: deadline)
                return try NameAnswer(decoding: response.head)
            } catch { return nil }
        }
        return NameRound(
            name: self.own.address, isMeta: self.own.roles.contains(.meta),
            others: witnesses.map(\.name), answers: answers)
    }

    /// Answers a node's question. It calls the twin, since an open connection may be a dead one's.
    func answer(_ request: PeerRequest, from node: NodeID, _ peers: PeerConnections) async
        -> NameAnswer
    {
        var answer = NameAnswer(name: self.own.address.description)
        if request.head == Self.claim { self.known.forgetFormerNames(of: node) }
        guard request.head == Self.search else { return answer }
        // A meta node that its peers refuse may itself have been replaced, and is no witness.
        if self.own.roles.contains(.meta), self.isIsolated(peers) { return NameAnswer(name: "") }
        answer.recorded = self.others[node]?.description
        do {
            let response = try await peers.call(
                node, PeerRequest(kind: NodeCallKind.names, head: []),
                deadline: self.startup.loop.now + Self.callTimeout)
            answer.running = try NameAnswer(decoding: response.head).name
        } catch {
            // No process of that node answers.
        }
        return answer
    }
}
