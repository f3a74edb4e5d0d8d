import Cryptography
import IORuntime
import Primitives
import Synchronization
import Telemetry
import Wire

/// A node's identity, and the TLS configuration that proves it.
@Memberwise public struct PeerCredentials: Sendable {
    public var node: NodeID
    public var cluster: ClusterID
    public var security: any ChannelSecurity
    /// The address that the node advertises to the peers that it dials.
    public var address: SocketAddress?
    /// What both ends must declare in place of `cluster`. It keeps copies of a cluster apart.
    public var declaredCluster: ClusterID?
    /// Returns whether a peer has moved away from the address that it advertises, and is refused.
    public var isFormerName: @Sendable (NodeID, SocketAddress) -> Bool = { _, _ in false }
}

/// A node's connections to its peers. It makes calls over `PeerLanes`, serves the peers'
/// calls, and passes calls to itself directly to its responder.
///
/// It can be called from any loop. The connections run on `loop`, so callers there avoid a thread
/// switch. Bulk lanes, in both directions, run on the other loops.
public final class PeerConnections: Peers {
    private struct State {
        var peers: [NodeID: PeerLanes] = [:]
        var links: [UInt64: IncomingPeerLink] = [:]
        /// The addresses that `setAddresses` was last given.
        var addresses: [NodeID: SocketAddress] = [:]
        var routes: [NodeID: SocketAddress] = [:]
        var admissions: [NodeID: PeerAdmission] = [:]
        var incomingLines: [NodeID: PeerLine.Latest] = [:]
        var lastLink: UInt64 = 0
        /// The nodes that are neither served nor called.
        var revoked: Set<NodeID> = []
        var listeners: [any Listener] = []
        var usesBulkFormats = false
        var isDraining = false
        var isClosed = false
        var rejections: (second: UInt64, count: Int) = (0, 0)

        /// Chooses the address for the next dial. A running peer knows its address better than a
        /// record does, which can't be changed without a quorum.
        func redirect(_ node: NodeID) {
            guard let peer = self.peers[node],
                let address = self.routes[node] ?? self.admissions[node]?.open.last?.process.address
                    ?? self.addresses[node]
            else { return }
            let origin = self.routes[node] == nil ? self.admissions[node]?.open.last?.host : nil
            for lane in peer.all { lane.move(to: address, origin: origin) }
        }
    }

    private let context: PeerContext
    private let responder: any PeerResponder
    private let isFormerName: @Sendable (NodeID, SocketAddress) -> Bool
    private let local: LocalLane
    private let events: @Sendable (PeerEvent) -> Void
    private let requestBudget: FairBudget
    private let responseBudget: FairBudget
    private let unauthenticated: ConnectionTable
    private let state = Mutex(State())

    /// Anybody can provoke a rejection, and must not be able to fill the log.
    private static let maxRejectionsLoggedPerSecond = 20

    /// Creates the transport. Call `listen` to serve peers, and `setAddresses` to call them.
    ///
    /// - Parameters:
    ///   - responder: Serves incoming calls, including this node's own.
    ///   - progress: Returns the sum of a node's commit indexes, or 0 if it is unknown. It decides
    ///     between two processes with one identity.
    ///   - events: Called on `loop` when a connection changes state. It must not block.
    public init(
        environment: any Environment, loop: any EventLoop, identity: PeerCredentials,
        responder: any PeerResponder, limits: PeerLimits = PeerLimits(),
        metrics: PeerMetrics = PeerMetrics(MetricsRegistry()), log: Logger = .silent,
        events: @escaping @Sendable (PeerEvent) -> Void = { _ in },
        progress: @escaping @Sendable (NodeID) -> UInt64 = { _ in 0 }
    ) {
        self.context = PeerContext(
            environment: environment, loop: loop, security: identity.security,
            node: identity.node, cluster: identity.cluster,
            declaredCluster: identity.declaredCluster ?? identity.cluster,
            address: identity.address,
            limits: limits, metrics: metrics,
            log: log.component("peer"),
            process: environment.randomNumber(),
            started: environment.now, progress: progress)
        self.responder = responder
        self.isFormerName = identity.isFormerName
        self.local = LocalLane(context: self.context, responder: responder)
        self.events = events
        self.unauthenticated = ConnectionTable(limit: limits.maxUnauthenticated)
        self.requestBudget = FairBudget(amongPeers: limits.requestBudgetBytes)
        self.responseBudget = FairBudget(amongPeers: limits.responseBudgetBytes)
    }

    // MARK: Client

    public func call(
        _ node: NodeID, _ request: PeerRequest, lane: Lane, deadline: Instant
    ) async throws(CallError) -> PeerResponse {
        self.context.metrics.calls.add()
        do throws(CallError) {
            return try await self.route(node, request, lane: lane, deadline: deadline).get()
        } catch {
            self.context.metrics.failedCalls.add()
            throw error
        }
    }

    private func route(
        _ node: NodeID, _ request: PeerRequest, lane: Lane, deadline: Instant
    ) async -> CallResult {
        let (peer, peerCount, isDraining) = self.state.withLock {
            ($0.peers[node], $0.peers.count, $0.isDraining)
        }
        if isDraining { return .failure(.shuttingDown) }
        if node == self.context.node {
            return await self.local.call(request, deadline: deadline)
        }
        guard let peer else { return .failure(.unreachable(node)) }
        let isBulk = lane == .bulk || request.bodyBytes >= PeerLimits.bulkSizeBytes
        guard isBulk, self.state.withLock({ $0.usesBulkFormats }) else {
            return await peer.lane(isBulk ? .bulk : .control)
                .call(request, format: .small, deadline: deadline)
        }
        let format: PartFormat = request.verifiesResponse ? .unauthenticated : .large
        let bulk = peer.chooseBulk(amongFirst: PeerLimits.sharedBulkLanes / peerCount)
        return await bulk.call(request, format: format, deadline: deadline)
    }

    /// Lets this process's calls use large parts, unauthenticated responses and several bulk lanes.
    /// Nodes do, and the operator's commands don't.
    public func useBulkFormats(_ isOn: Bool) {
        self.state.withLock { $0.usesBulkFormats = isOn }
    }

    public func send(_ node: NodeID, kind: UInt16, _ message: [UInt8], lane: Lane) {
        self.send(node, kind: kind, message, lane: lane, isUrgent: false)
    }

    public func sendUrgent(_ node: NodeID, kind: UInt16, _ message: [UInt8]) {
        self.send(node, kind: kind, message, lane: .control, isUrgent: true)
    }

    private func send(
        _ node: NodeID, kind: UInt16, _ message: [UInt8], lane: Lane, isUrgent: Bool
    ) {
        if node == self.context.node {
            self.local.send(message, kind: kind)
        } else if let peer = self.state.withLock({ $0.peers[node] }) {
            peer.lane(lane).send(message, kind: kind, isUrgent: isUrgent)
        } else {
            self.context.metrics.messages.add()
            self.context.metrics.droppedMessages.add()
        }
    }

    /// Whether each peer is reachable, sorted by node. Peers that aren't in use are left out.
    /// Pings reveal a broken link within `PeerLimits.idleTimeout`, even if it is idle.
    public var reachability: [(node: NodeID, isReachable: Bool)] {
        let used = self.state.withLock { $0.peers }.compactMap { node, peer in
            (peer.control.isConnected ?? peer.lane(.bulk).isConnected).map {
                (node: node, isReachable: $0)
            }
        }
        return used.sorted { $0.node < $1.node }
    }

    /// The nodes of which two processes are running, and where, sorted by node.
    public var clones: [(node: NodeID, accepted: String, refused: String)] {
        let now = self.context.environment.now
        return self.state.withLock { $0.admissions }.sorted { $0.key < $1.key }.flatMap { peer in
            peer.value.clones(at: now).map { (peer.key, $0.accepted.origin, $0.refused.origin) }
        }
    }

    /// When the oldest open connection from another node was accepted.
    public var connectedSince: Instant? {
        self.state.withLock { $0.admissions.values.compactMap(\.open.first?.opened).min() }
    }

    /// Sets the addresses of all other nodes. Connections to unlisted nodes are closed. The others
    /// stay open, and use the new address at their next dial.
    ///
    /// A peer that is connected to this node is dialed at the address that it advertised instead.
    ///
    /// - Parameter routes: Addresses that take precedence over both, such as those of tunnels.
    public func setAddresses(
        _ addresses: [NodeID: SocketAddress], routes: [NodeID: SocketAddress] = [:]
    ) {
        let closed = self.state.withLock { state -> [PeerLanes] in
            guard !state.isClosed else { return [] }
            (state.addresses, state.routes) = (addresses, routes)
            var closed: [PeerLanes] = []
            for node in state.peers.keys.sorted() where addresses[node] == nil {
                if let peer = state.peers.removeValue(forKey: node) { closed.append(peer) }
            }
            for (node, address) in addresses.sorted(by: { $0.key < $1.key })
            where node != self.context.node && !state.revoked.contains(node) {
                if state.peers[node] == nil { state.peers[node] = self.peer(node, at: address) }
                state.redirect(node)
            }
            let isLarge = state.peers.count >= PeerLimits.maxMeshNodes
            for lane in state.peers.values.flatMap(\.all) {
                // Otherwise every node of a large cluster would keep connections to all others.
                // Additional bulk lanes close in a cluster of any size.
                lane.closesWhenUnused.store(isLarge || lane.index > 0, ordering: .relaxed)
            }
            return closed
        }
        for peer in closed { peer.close() }
    }

    /// Permanently disconnects and rejects these nodes, in addition to those revoked earlier.
    public func revoke(_ nodes: [NodeID]) {
        let (peers, links) = self.state.withLock { state -> ([PeerLanes], [IncomingPeerLink]) in
            let new = nodes.filter { state.revoked.insert($0).inserted }
            let peers = new.compactMap { state.peers.removeValue(forKey: $0) }
            let links = state.links.sorted { $0.key < $1.key }.map(\.value)
            return (peers, links.filter { new.contains($0.caller.node) })
        }
        for peer in peers { peer.close() }
        for link in links { link.close() }
    }

    private func peer(_ node: NodeID, at address: SocketAddress) -> PeerLanes {
        let lines = PeerLine.Latest()
        func lane(_ lane: Lane, index: UInt8) -> PeerLane {
            PeerLane(
                node: node, lane: lane, index: index, address: address,
                context: self.context.context(for: lane, index: index, to: node, isIncoming: false),
                budget: self.responseBudget, lines: lines, events: self.events
            ) { [weak self] bytes in
                for lane in self?.state.withLock({ $0.peers[node] })?.all ?? [] {
                    lane.moved(bytes)
                }
            } mayCall: { [weak self] process in
                guard let self else { return false }
                let now = self.context.environment.now
                return self.state.withLock { $0.admissions[node]?.mayCall(process, at: now) }
                    ?? true
            }
        }
        let count = min(self.context.environment.loopRoles.bulk.count, PeerLimits.maxBulkLanes)
        return PeerLanes(
            control: lane(.control, index: 0),
            bulk: (0..<count).map { lane(.bulk, index: UInt8($0)) })
    }

    // MARK: Server

    /// Listens for peers and returns the bound address. Port 0 picks a free port.
    ///
    /// - Throws: `StreamError` if the address cannot be bound.
    @discardableResult
    public func listen(on address: SocketAddress) throws(StreamError) -> SocketAddress {
        let listener = try self.context.environment.listen(on: address, loop: self.context.loop)
        let isClosed = self.state.withLock { state in
            state.listeners.append(listener)
            return state.isDraining
        }
        if isClosed { listener.close() }
        self.context.loop.spawn { await self.accept(from: listener) }
        return listener.address
    }

    private func accept(from listener: any Listener) async {
        while true {
            let stream: any ByteStream
            do throws(StreamError) { stream = try await listener.accept() } catch {
                if error == .closed { return }
                // Out of descriptors, or the connection closed before it was accepted.
                self.context.log.warning("cannot accept a peer connection", ["error": "\(error)"])
                do { try await self.context.loop.sleep(for: .milliseconds(10)) } catch { return }
                continue
            }
            let entry = ConnectionTable.Entry(stream)
            let tenant = Tenant.unauthenticated(from: stream.remoteAddress.host)
            if self.unauthenticated.admit(entry, for: tenant) {
                self.context.loop.spawn { await self.serve(entry, of: tenant) }
            } else {
                stream.close()
            }
            await self.unauthenticated.waitForEvictions(on: self.context.loop)
        }
    }

    private func serve(_ entry: ConnectionTable.Entry, of tenant: Tenant) async {
        defer { self.unauthenticated.remove(entry) }
        let from = entry.stream.remoteAddress
        var decoder = FrameDecoder()
        do throws(PeerLinkError) {
            let deadline = self.context.loop.now + self.context.limits.handshakeTimeout
            let channel: any SecureChannel
            do throws(StreamError) {
                channel = try await self.context.security.accept(entry.stream, by: deadline)
            } catch { throw .stream(error) }
            // An applicant asks for a certificate, and has yet to prove that it may have one. So it
            // stays under the limit for unauthenticated connections.
            if let applicant = channel.applicant {
                return await TenantContext(tenant).run {
                    await self.responder.enroll(applicant, over: channel)
                }
            }
            self.unauthenticated.remove(entry)
            if case .node(let node, _, let roles) = channel.peer, roles.contains(.cache) {
                return await self.responder.adopt(channel, of: node)
            }
            let hello: Hello
            do throws(PeerLinkError) {
                hello = try await self.readHello(from: channel, &decoder, by: deadline)
                let loop = self.context.context(
                    for: hello.lane, index: hello.index, to: hello.sender, isIncoming: true
                ).loop
                do throws(StreamError) { try await channel.move(to: loop) } catch {
                    throw .stream(error)
                }
            } catch {
                channel.close()
                throw error
            }
            channel.loop.spawn { [decoder] in
                await self.serve(channel, after: hello, decoder, by: deadline)
            }
        } catch { self.rejected(from, error) }
    }

    /// Answers the hello of an authenticated peer and serves its calls, on the channel's loop.
    private func serve(
        _ channel: any SecureChannel, after hello: Hello, _ decoder: FrameDecoder,
        by deadline: Instant
    ) async {
        defer { channel.close() }
        let lines = self.state.withLock { state -> PeerLine.Latest in
            let lines = state.incomingLines[hello.sender] ?? PeerLine.Latest()
            state.incomingLines[hello.sender] = lines
            return lines
        }
        let link = IncomingPeerLink(
            peer: hello.sender, channel: channel, context: self.context,
            budget: self.requestBudget, responder: self.responder,
            line: lines.line(of: hello.process?.id))
        guard let number = self.admit(link, hello, from: channel.remoteAddress.host) else { return }
        defer { self.remove(link: number, of: hello.sender) }
        do throws(PeerLinkError) {
            try await self.context.hello(to: hello.sender, on: hello.lane)
                .write(to: channel, deadline: deadline)
        } catch { return self.rejected(channel.remoteAddress, error) }
        // The peer is evidently up, so redial it now.
        if let peer = self.state.withLock({ $0.peers[hello.sender] }) {
            for lane in peer.all {
                if let process = hello.process { lane.follow(process: process.id) }
                lane.skipBackoff()
            }
        }
        let failure = await link.run(decoder, on: hello.lane)
        self.context.log.debug(
            "inbound connection closed",
            ["peer": hello.sender, "lane": hello.lane, "error": "\(failure)"])
    }

    private func rejected(_ from: SocketAddress, _ error: PeerLinkError) {
        if case .wrongPeer = error { self.context.metrics.refusedIdentities.add() }
        if case .revoked = error { self.context.metrics.refusedCertificates.add() }
        guard self.countRejection() <= Self.maxRejectionsLoggedPerSecond else { return }
        self.context.log.warning(
            "peer connection rejected", ["address": from, "error": "\(error)"])
    }

    /// Returns the number of rejections in this second.
    private func countRejection() -> Int {
        let second = self.context.loop.now.nanoseconds / 1_000_000_000
        return self.state.withLock {
            $0.rejections = (second, $0.rejections.second == second ? $0.rejections.count + 1 : 1)
            return $0.rejections.count
        }
    }

    private func readHello(
        from channel: any SecureChannel, _ decoder: inout FrameDecoder, by deadline: Instant
    ) async throws(PeerLinkError) -> Hello {
        let hello = try await Hello.read(from: channel, &decoder, deadline: deadline)
        guard hello.cluster == self.context.declaredCluster, hello.addressee == self.context.node,
            channel.peer.isNode(hello.sender, of: self.context.cluster)
        else { throw .wrongPeer(declared: hello.sender) }
        guard !self.state.withLock({ $0.revoked.contains(hello.sender) }) else {
            throw .revoked(hello.sender)
        }
        if let name = hello.process?.address, self.isFormerName(hello.sender, name) {
            throw .duplicate(hello.sender)
        }
        return hello
    }

    /// Registers a link and returns its number, or `nil` if it must be closed.
    private func admit(_ link: IncomingPeerLink, _ hello: Hello, from host: String) -> UInt64? {
        let (now, progress) = (self.context.environment.now, self.context.progress(hello.sender))
        let (number, verdict) = self.state.withLock { state -> (UInt64, PeerAdmission.Verdict) in
            // The peer may have been revoked while its connection moved to this loop.
            if state.isClosed || state.revoked.contains(hello.sender) { return (0, .refused) }
            state.lastLink += 1
            let number = state.lastLink
            var verdict = PeerAdmission.Verdict.admitted(displacing: [])
            if let process = hello.process {
                verdict = state.admissions[hello.sender, default: PeerAdmission()].admit(
                    .init(
                        link: number, lane: hello.lane, index: hello.index, host: host,
                        process: process, opened: now, recorded: state.addresses[hello.sender]),
                    progress: progress, idleTimeout: self.context.limits.idleTimeout)
                state.redirect(hello.sender)
            }
            if case .admitted = verdict { state.links[number] = link }
            if state.isDraining { link.drain() }
            return (number, verdict)
        }
        switch verdict {
        case .admitted(let losers):
            for loser in losers { self.state.withLock { $0.links[loser] }?.close() }
            return number
        case .postponed(let rivals):
            // A machine that has restarted answers with a reset.
            for rival in rivals { self.state.withLock { $0.links[rival] }?.ping() }
            return nil
        case .refused: return nil
        }
    }

    private func remove(link number: UInt64, of node: NodeID) {
        self.state.withLock { state in
            state.links[number] = nil
            state.admissions[node]?.closed(link: number)
            state.redirect(node)
        }
    }

    // MARK: Shutdown

    /// Refuses new calls, waits until `deadline` for those in flight, and then closes everything.
    public func shutDown(by deadline: Instant) async {
        let (listeners, links) = self.state.withLock { state in
            state.isDraining = true
            return (state.listeners, state.links.sorted { $0.key < $1.key }.map(\.value))
        }
        for listener in listeners { listener.close() }
        for link in links { link.drain() }
        while !self.isIdle, self.context.loop.now < deadline {
            do { try await self.context.loop.sleep(for: .milliseconds(5)) } catch { break }
        }
        self.close()
    }

    private var isIdle: Bool {
        let (peers, links) = self.state.withLock {
            (Array($0.peers.values), Array($0.links.values))
        }
        return self.local.callsInFlight == 0
            && peers.flatMap(\.all).allSatisfy { $0.callsInFlight == 0 }
            && links.allSatisfy(\.isIdle)
    }

    /// Closes everything immediately. Calls in flight fail.
    public func close() {
        let (listeners, peers, links) = self.state.withLock { state in
            state.isDraining = true
            state.isClosed = true
            defer {
                state.peers = [:]
                state.links = [:]
                state.listeners = []
            }
            return (
                state.listeners, state.peers.sorted { $0.key < $1.key }.map(\.value),
                state.links.sorted { $0.key < $1.key }.map(\.value)
            )
        }
        for listener in listeners { listener.close() }
        for peer in peers { peer.close() }
        self.local.close()
        for link in links { link.close() }
    }
}
