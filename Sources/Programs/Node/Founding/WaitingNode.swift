import Catalog
import ClusterClient
import Cryptography
import IORuntime
import PeerTransport
import Primitives
import Settings
import Synchronization
import Telemetry
import Wire

/// A node without data that founds or joins a cluster with its listed peers. It carries out the
/// steps of `FoundingRound`, and meanwhile answers on the peer port and the admin port.
final class WaitingNode: Sendable {
    private typealias Name = NodeIdentity.File

    /// The pause between rounds doubles while nothing advances.
    private static let minPause: Duration = .milliseconds(100)
    private static let maxPause: Duration = .seconds(1)

    private let setup: NodeSetup
    private let environment: any Environment
    private let peers: [SocketAddress]
    private let secret: ClusterSecret
    private let pair: CertifiedKey
    private let key: TokenHash
    private let security: TLSChannelSecurity
    /// The cluster whose identity the node still has, if it has lost only its data.
    private let former: ClusterID?
    private let logger: Logger
    private let promise = Mutex<FoundingPromise?>(nil)

    /// Loads or creates the node's key. The caller must hold the identity directory's lock.
    ///
    /// - Throws: `SettingsError` if the peers or the secret are missing, or the secret is invalid.
    static func open(_ setup: NodeSetup) async throws -> WaitingNode {
        let (settings, environment) = (setup.options.founding, setup.environment)
        guard let setting = settings.secret, !settings.peers.isEmpty else {
            throw SettingsError.conflict(
                "an empty node needs both HOLDFAST_PEERS and HOLDFAST_CLUSTER_SECRET. To run it "
                    + "alone, unset both and empty \(setup.directory)")
        }
        let secret = try await ClusterSecret.read(setting, in: environment)
        return try await environment.withFiles { try WaitingNode(setup, secret: secret, $0) }
    }

    private init(_ setup: NodeSetup, secret: ClusterSecret, _ files: any FileSystem) throws {
        let environment = setup.environment
        let saved = try IdentityFiles.read(
            [Name.pendingKey, Name.promise, Name.configuration], in: setup.directory, files)
        let pair = try CertifiedKey.selfSigned(
            keyPEM: saved[text: Name.pendingKey], now: environment.wallClock)
        if saved.contents[Name.pendingKey] == nil {
            try files.replace(setup.path(Name.pendingKey), with: Array(pair.keyPEM.utf8))
        }
        let promise = try saved.contents[Name.promise].map { try FoundingPromise(decoding: $0) }
        let former = try saved[text: Name.configuration].map { try NodeConfiguration(text: $0) }
        self.key = TokenHash(of: try CertificateChain(pem: pair.certificatePEM).publicKey)
        self.security = try TLSChannelSecurity.unverified(identity: pair)
        self.setup = setup
        self.environment = environment
        self.peers = setup.options.listedPeers
        self.secret = secret
        self.pair = pair
        self.former = former?.cluster
        self.logger = Logger(
            component: "node", minimum: setup.options.logLevel, clock: { environment.wallClock },
            sink: { environment.log($0) })
        self.promise.withLock { $0 = promise }
    }

    /// Returns when the node has an identity, however long that takes. Call it on the
    /// environment's first loop.
    func run() async throws {
        let (own, loop) = (self.setup.provisionalConfiguration(), self.environment.loops[0])
        let listener: any Listener
        do {
            listener = try self.environment.listen(on: own.peer, loop: loop)
        } catch { throw NodeError.cannotListen(option: "--peer-listen", error) }
        defer { listener.close() }
        loop.spawn { await self.accept(from: listener) }
        _ = try await self.setup.admin.serve(
            nil, on: own.admin, self.setup.options, in: self.environment)
        self.secret.warnOfWhitespace(self.logger)
        if self.former != nil {
            self.logger.warning("the data directory is empty, so this node joins as a new one")
        }
        try await self.runRounds()
        self.setup.admin.reason = "starting"
    }

    // MARK: Asking

    private func runRounds() async throws {
        var pauses = Backoff(from: Self.minPause, upTo: Self.maxPause)
        while true {
            let answers = await self.peers.concurrentMap { await self.state(of: $0) }
            let round = FoundingRound(
                key: self.key, promise: self.promise.withLock { $0 }, peers: self.peers,
                answers: answers)
            switch round.step {
            case .wait(let reason): self.report(reason)
            case .promise(let promise):
                try await self.checkInitialValues()
                try await self.environment.withFiles {
                    try $0.replace(self.setup.path(Name.promise), with: promise.encoded)
                }
                self.promise.withLock { $0 = promise }
                self.logger.info("promised to found a cluster", ["cluster": promise.cluster])
                pauses.reset()
            case .found(let cluster, let founders):
                try await self.setup.createCluster(cluster, founders: founders)
                return self.logger.info("founded a cluster", ["cluster": cluster])
            case .join(let cluster, let members, let name):
                if try await self.join(cluster, through: members, as: name) { return }
            }
            try await self.environment.loops[0].sleep(for: pauses.next())
        }
    }

    /// Asks a listed peer for its state.
    ///
    /// A stale DNS record may lead to a member of another cluster, so a member is also asked to
    /// confirm that the name is its own. That is a second request.
    private func state(of peer: SocketAddress) async -> FoundingAnswer {
        let answer = await self.send(.state(name: peer.description), to: peer)
        guard case .unconfirmedMember = answer,
            case .member(let cluster) = await self.send(.confirm(name: peer.description), to: peer)
        else { return answer }
        return .member(cluster)
    }

    /// Stops a founder whose initial values are invalid. A node that joins never reads them.
    private func checkInitialValues() async throws {
        let settings = self.setup.options.initial
        do {
            try await self.environment.withFiles { try InitialValues.check(settings, $0) }
        } catch {
            // If it left at once, the other founders would report its silence and not the cause.
            try await self.environment.loops[0].sleep(for: Self.maxPause * 3)
            throw error
        }
    }

    /// Asks one member after another for an identity, and returns whether one was installed.
    private func join(
        _ cluster: ClusterID, through members: [SocketAddress], as name: SocketAddress
    ) async throws -> Bool {
        let server = try CertifiedKey.selfSigned(now: self.environment.wallClock)
        let request = IdentityRequest(
            cluster: cluster, applicant: self.state(as: name),
            serverKey: try CertificateChain(pem: server.certificatePEM).publicKey,
            serverNames: self.setup.provisionalConfiguration(as: name).serverNames)
        var refusals: [String] = []
        for member in members {
            let answer = await self.send(.identity(request), to: member)
            if case .unavailable(let reason) = answer {
                refusals.append("\(member) cannot admit this node: \(reason)")
            }
            guard case .files(var granted) = answer else { continue }
            var stored = try NodeConfiguration(text: granted[text: Name.configuration] ?? "")
            stored.peers[stored.node] = name
            granted[text: Name.configuration] = stored.text
            granted[text: Name.nodeKey] = self.pair.keyPEM
            if self.former == nil {
                granted[text: Name.serverKey] = server.keyPEM
            } else {
                // The present HTTPS certificate may be the operator's own.
                granted.contents[Name.serverCertificate] = nil
            }
            try await self.environment.withFiles { [granted] files in
                try granted.install(into: self.setup.directory, files)
            }
            self.logger.info("received an identity", ["cluster": cluster, "node": stored.node])
            return true
        }
        if members.count * 2 <= self.peers.count {
            refusals.append(
                "if most nodes have lost their volumes, bring those back, or see "
                    + "ops/guide/recover.md")
        }
        self.report(refusals.joined(separator: "; "))
        return false
    }

    private func send(_ request: FoundingRequest, to peer: SocketAddress) async -> FoundingAnswer {
        // Every call has a timeout, so waiting for peers never fails the liveness probe.
        self.setup.admin.noteProgress(in: self.environment)
        return await self.secret.send(request, to: peer, self.security, in: self.environment)
    }

    private func report(_ reason: String) {
        let text = "waiting for peers: \(reason)"
        guard self.setup.admin.reason != text else { return }
        self.setup.admin.reason = text
        self.logger.info("waiting for peers", ["reason": reason])
    }

    // MARK: Answering

    private func state(as name: SocketAddress?) -> EmptyPeer {
        let own = self.setup.provisionalConfiguration(as: name)
        return EmptyPeer(
            key: self.key, list: FoundingRound.digest(of: self.peers),
            address: own.address.description,
            zone: self.setup.options.addresses.zone ?? NodeRecord.zone(ofMachine: own.bootID),
            bootID: own.bootID, promised: self.promise.withLock { $0?.cluster },
            former: self.former)
    }

    private func accept(from listener: any Listener) async {
        let loop = self.environment.loops[0]
        let table = ConnectionTable(limit: self.setup.options.peers.maxUnauthenticated)
        while true {
            let stream: any ByteStream
            do { stream = try await listener.accept() } catch {
                if error == .closed { return }
                // Out of descriptors, or the connection closed before it was accepted.
                do { try await loop.sleep(for: Self.minPause) } catch { return }
                continue
            }
            let entry = ConnectionTable.Entry(stream)
            if table.admit(entry, for: .unauthenticated(from: stream.remoteAddress.host)) {
                loop.spawn {
                    await self.serve(entry.stream)
                    table.remove(entry)
                }
            } else {
                stream.close()
            }
            await table.waitForEvictions(on: loop)
        }
    }

    private func serve(_ stream: any ByteStream) async {
        let deadline = self.environment.now + EnrollmentExchange.timeout
        let channel: any SecureChannel
        do {
            channel = try await self.security.secure(stream, as: .server, deadline: deadline)
        } catch {
            // Members still dial the node that had this name, and reject the certificate.
            return
        }
        await EnrollmentExchange.serve(channel) { request in
            guard case .founding(let proven) = request else { return ProvenAnswer.refusal }
            return await self.secret.respond(to: proven, binding: channel.binding) { asked in
                guard case .state(let name) = asked else { return .unavailable("it is empty") }
                return .empty(self.state(as: SocketAddress(name)))
            }
        }
    }
}
