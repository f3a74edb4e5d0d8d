import Catalog
import ClusterClient
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Serves a meta node's `RelayTable` to edges, which have checked their editors' permissions.
///
/// The relay passes messages between the browsers that edit one file together. They may be
/// connected to different edges, so they meet at the leader of the drive's group. Each open editor
/// is a *member* of the file's channel, and is identified by its token.
final class RelayCalls: Sendable {
    private struct State: Sendable {
        var table = RelayTable()
        var isSweeping = false
    }

    private static let sweepPeriod: Duration = .seconds(1)

    private let state = Mutex(State())
    private let members: Gauge
    private let queuedBytes: Gauge
    private let messages: Counter
    private let evictions: Counter

    init(_ registry: MetricsRegistry) {
        self.members = registry.gauge(
            "holdfast_relay_members", help: "Open editors of the drives that this node leads.")
        self.queuedBytes = registry.gauge(
            "holdfast_relay_queued_bytes", help: "Editors' messages that await their recipients.")
        self.messages = registry.counter(
            "holdfast_relay_messages_total", help: "Messages that editors have sent.")
        self.evictions = registry.counter(
            "holdfast_relay_evictions_total", help: "Editors reset because a limit was reached.")
    }

    func answer(_ call: RelayCall, on meta: MetaNode) async throws -> RelayAnswer {
        let token = call.token
        switch call.action {
        case .join(let member):
            try await Self.requireLeading(call.file.drive.slot, in: call.group, on: meta)
            let (tenant, now) = (TenantContext.current.tenant, meta.environment.now)
            let id = self.update {
                $0.join(member, to: call.file, in: call.group, token: token, of: tenant, at: now)
            }
            if !self.state.withLock({ exchange(&$0.isSweeping, with: true) }) {
                meta.loop.spawn { await self.sweep(on: meta) }
            }
            return RelayAnswer(id: id)
        case .send:
            self.messages.add(UInt64(call.messages.count))
            return self.update { $0.send(call.messages, from: token, at: meta.environment.now) }
        case .receive(let hold):
            let waiter = OneShot<Bool>()
            let end = meta.environment.now + min(max(hold, .zero), RelayCall.maxHold)
            self.update { $0.wait(for: token, until: end, with: waiter) }
            _ = await waiter.receive(on: meta.loop, by: end)
            // The connection to the edge has closed, so the others should see its editor leave.
            if Task.isCancelled { self.update { $0.remove(token) } }
            return self.update { $0.take(for: token, at: meta.environment.now) }
        case .leave:
            self.update { $0.remove(token) }
            return RelayAnswer(id: nil)
        }
    }

    private func update<Value: Sendable>(_ change: (inout RelayTable) -> Value) -> Value {
        self.state.withLock { state -> Value in
            let before = state.table.evictions
            let value = change(&state.table)
            self.evictions.add(state.table.evictions - before)
            self.members.set(Int64(state.table.memberCount))
            self.queuedBytes.set(Int64(state.table.sizeBytes))
            return value
        }
    }

    private static func requireLeading(_ slot: Slot, in group: GroupID, on meta: MetaNode)
        async throws
    {
        let ownership = try await meta.read(SlotQuery(of: slot), of: group, .leaderLocal)
        guard case .owned = ownership else { throw GroupRefusal.slotNotOwned }
    }

    /// Removes members that have expired, and those whose drive now has another leader. They would
    /// otherwise stay here, apart from everybody who joins later. It runs until none is left.
    private func sweep(on meta: MetaNode) async {
        var isNeeded = true
        while isNeeded {
            do { try await meta.loop.sleep(for: Self.sweepPeriod) } catch { return }
            var isLed: [GroupID: [Slot: Bool]] = [:]
            for (token, key) in self.update({ $0.memberships }) {
                let (slot, group) = (key.file.drive.slot, key.group)
                if isLed[group]?[slot] == nil {
                    do {
                        try await Self.requireLeading(slot, in: group, on: meta)
                        isLed[group, default: [:]][slot] = true
                    } catch { isLed[group, default: [:]][slot] = false }
                }
                if isLed[group]?[slot] == false { self.update { $0.remove(token) } }
            }
            self.update { $0.expire(at: meta.environment.now) }
            isNeeded = self.state.withLock { state -> Bool in
                state.isSweeping = state.table.memberCount > 0
                return state.isSweeping
            }
        }
    }
}
