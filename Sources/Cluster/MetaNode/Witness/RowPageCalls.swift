import Catalog
import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives
import Telemetry
import Wire

/// How replicas ask each other for pages of their rows, and what one does that is outvoted.
enum RowPageCalls {
    static let timeout = Duration.seconds(10)
    /// How long a follower waits until it has applied the entry that pins the view.
    private static let applyTimeout = Duration.seconds(2)

    /// Returns the answers of those nodes that respond.
    static func ask(
        _ nodes: [NodeID], _ request: RowPageRequest, within timeout: Duration = Self.timeout,
        on meta: MetaNode
    ) async -> [NodeID: RowPageResponse] {
        let call = PeerRequest(kind: MetaCallKind.rowPage, head: request.encoded)
        let responses = await nodes.concurrentMap { node -> RowPageResponse? in
            guard node != meta.node else { return await Self.answer(request, on: meta) }
            return await meta.peers.ask(
                node, call, for: RowPageResponse.self,
                deadline: meta.environment.now + timeout)
        }
        return Dictionary(uniqueKeysWithValues: zip(nodes, responses)).compactMapValues { $0 }
    }

    /// Answers `MetaCallKind.rowPage`.
    static func answer(
        _ request: RowPageRequest, on meta: isolated MetaNode
    ) async -> RowPageResponse {
        guard let driver = meta.groups[request.group] else { return .noView }
        guard !driver.isFenced, !driver.metadata.isStateRejected, driver.rows.damage == nil,
            !driver.rows.isInDispute
        else { return .damaged }
        guard request.isDisputed else { return await Self.read(request, driver, on: meta) }
        driver.rows.isInDispute = true
        var request = request
        request.isDisputed = false
        meta.spawn { [request] meta in await Self.settle(request, on: meta) }
        return .damaged
    }

    private static func read(
        _ request: RowPageRequest, _ driver: GroupDriver, on meta: isolated MetaNode
    ) async -> RowPageResponse {
        if driver.applied < request.pin {
            _ = await driver.state.feed.wait(
                for: request.pin, atMost: Self.applyTimeout, on: meta.loop)
            // The feed has an entry a moment before the driver has its view.
            do { try await meta.loop.sleep(for: meta.settings.tickPeriod) } catch { return .noView }
        }
        guard let view = driver.rows.pins.view(at: request.pin, now: meta.environment.now) else {
            return .noView
        }
        return await meta.environment.blocking(.scan) {
            do throws(StoreError) {
                return .page(try RowPage(of: request.intervals, in: view))
            } catch {
                meta.logger.warning(
                    "cannot read the rows for a comparison",
                    ["group": "\(request.group)", "reason": "\(error)"])
                return .noView
            }
        }
    }

    /// Reads a disputed page again, asks the voters itself, and gives its state up if they outvote
    /// it. Meanwhile it answers `.damaged`, so two that do this at once can't both give up.
    private static func settle(_ request: RowPageRequest, on meta: isolated MetaNode) async {
        guard let driver = meta.groups[request.group] else { return }
        defer { driver.rows.isInDispute = false }
        let (members, generation) = (driver.replica.members, driver.state.generation)
        let own = await Self.read(request, driver, on: meta)
        var answers = await Self.ask(members.voters.filter { $0 != meta.node }, request, on: meta)
        answers[meta.node] = own
        guard PageVote(answers, voters: members.voters).outvoted == meta.node,
            members.outgoingVoters.isEmpty, meta.groups[request.group] === driver,
            driver.state.generation == generation
        else { return }
        meta.comparison.giveUp(driver, because: .wrongRows, on: meta)
    }

    /// Returns whether another voter may have an intact state. One that is silent may.
    static func hasIntactPeer(_ driver: GroupDriver, on meta: isolated MetaNode) async -> Bool {
        let others = driver.replica.members.voters.filter { $0 != meta.node }
        let request = RowPageRequest(group: driver.group, pin: .zero, intervals: [])
        let answers = await Self.ask(others, request, on: meta)
        return others.contains { answers[$0] != .damaged }
    }
}

/// What a replica knows about the health of its rows.
struct RowHealth {
    /// Why a state must be replaced. Matching digests in heartbeats don't end that.
    enum Damage: Equatable {
        /// The store's own checksum fails, with this message.
        case corruptBlock(String)
        /// A majority of the voters has other rows.
        case wrongRows
    }

    var pins = ReplicaPins()
    var damage: Damage?
    /// Whether the replica is asking the voters about a page on which it was outvoted.
    var isInDispute = false
    /// What a `Witness` of this leader has contradicted, until a whole comparison passes.
    var disagreement: String?

    /// The detail of `replica_damaged`, if it fails.
    var problem: String? {
        switch self.damage {
        case .corruptBlock: "its state has a corrupt block"
        case .wrongRows: "its rows differ from the majority's"
        case nil: self.disagreement
        }
    }
}
