import Catalog
import ClusterClient
import IORuntime
import Primitives
import Telemetry
import Wire

/// The first entry of a group of a new cluster. `holdfast init` writes the first facts into the
/// settings of every meta node, and each group's first leader proposes the group's share of them as
/// one entry, so the log has all of it or nothing. A repetition changes nothing.
struct FirstEntry: Sendable {
    /// How often a leader tries, and the pause between. A new leader starts again.
    private static let attempts = 20
    private static let pause: Duration = .milliseconds(250)

    let group: GroupID
    let bootstrap: Bootstrap
    let administrator: CreateUser?

    /// Proposes the entry until the group has it, or another node leads.
    func propose(through meta: MetaNode) async {
        for _ in 0..<Self.attempts {
            switch await self.isMissing(in: meta) {
            case false: return
            case true: await self.proposeOnce(through: meta)
            case nil: break
            }
            do { try await meta.loop.sleep(for: Self.pause) } catch { return }
        }
    }

    private func proposeOnce(through meta: MetaNode) async {
        let commands = self.operations.map { CatalogCommand(operation: $0).encoded }
        let answer = await meta.propose(ProposeRequest(group: self.group, commands: commands))
        switch answer {
        case .applied(_, let results):
            meta.logger.info(
                "group begun", ["group": "\(self.group)", "results": "\(results)"])
        case nil: break
        case .refused(let refusal):
            // The node that leads now does it.
            meta.logger.info(
                "group not begun here", ["group": "\(self.group)", "reason": "\(refusal)"])
        }
    }

    private var operations: [AnyCommand] {
        // The first access key and the first user are in the same entry as their group's slots, so
        // group 0 need not remember them.
        guard self.group != .system else {
            return [AnyCommand(self.bootstrap), AnyCommand(FinishBootstrap())]
        }
        let key = self.bootstrap.firstAccessKey
        var operations: [AnyCommand] = self.bootstrap.groupTable.slots
            .filter { $0.group == self.group }
            .map { AnyCommand(AdoptSlots(slots: $0.slots, epoch: Epoch(1))) }
        if self.bootstrap.groupTable.group(owning: key.id.slot) == self.group {
            operations.append(AnyCommand(CreateAccessKey(key)))
        }
        if let user = self.administrator,
            self.bootstrap.groupTable.group(owning: user.name.slot) == self.group
        {
            operations.append(AnyCommand(user))
        }
        return operations
    }

    /// Whether the group has no facts yet, after everything that was acknowledged. A group whose
    /// slots have moved away still has facts about them. Nil when the group cannot answer now.
    private func isMissing(in meta: MetaNode) async -> Bool? {
        let query =
            self.group == .system ? AnyQuery(ClusterQuery()) : AnyQuery(AppliedQuery())
        let request = QueryRequest(group: self.group, freshness: .linearizable, query: query)
        switch await meta.query(request) {
        case .success(.answer(.absent, _)): return true
        case .success(.answer(let answer, _)):
            return answer.found(by: AppliedQuery.self)?.isBeforeCommands ?? false
        // The node that leads now does it.
        case .success(.refused(.notLeader)): return false
        case .success(.refused), .failure: return nil
        }
    }
}

extension AppliedPosition {
    /// Only entries without commands are applied so far: they have no time.
    fileprivate var isBeforeCommands: Bool { self.time == Self.start.time }
}
