import Catalog
import ClusterClient
import IORuntime
import Primitives
import Telemetry
import Wire

/// The entry that initializes a group of a new cluster.
///
/// `holdfast init` writes the initial state into every meta node's settings. Each group's first
/// leader proposes its part as one entry, which makes it atomic. Repeating it has no effect.
struct BootstrapEntry: Sendable {
    /// The attempts per leader, and the pause between them.
    private static let attempts = 20
    private static let pause: Duration = .milliseconds(250)
    private static let maxVersionFloor: UInt64 = 1 << 28

    let group: GroupID
    let bootstrap: Bootstrap
    let initialCommands: [AnyCommand]

    /// Proposes the entry until the group has it or another node leads.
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
        let random = meta.environment.randomNumber()
        let commands = self.operations(random: random, version: meta.settings.bootstrapVersion)
            .map { CatalogCommand(operation: $0) }
        let answer = await meta.propose(ProposeRequest(group: self.group, commands))
        switch answer {
        case .answer(let applied):
            // `bootstrapped` shares its tag with `userRemoved`, whose description it would get.
            let words = applied.results.map {
                $0.read(as: Bootstrap.Outcome.self) == .bootstrapped ? "bootstrapped" : "\($0)"
            }
            meta.logger.info(
                "group bootstrapped",
                ["group": "\(self.group)", "results": words.joined(separator: ", ")])
        case nil: break
        case .refused(let refusal):
            // The new leader will do it.
            meta.logger.info(
                "group not bootstrapped by this node",
                ["group": "\(self.group)", "reason": "\(refusal)"])
        }
    }

    private func operations(random: UInt64, version: ClusterVersion) -> [AnyCommand] {
        // The first access key, user and buckets are created in the same entry as their group's
        // slots, so group 0 need not keep them.
        guard self.group != .system else {
            return [
                // Only a cluster without nodes takes a version without asking them.
                AnyCommand(RaiseClusterVersion(to: version)),
                AnyCommand(self.bootstrap), AnyCommand(FinishBootstrap()),
            ]
        }
        let key = self.bootstrap.firstAccessKey
        // Edges identify a drive's key by the drive's version. A restore replaces the first user's
        // drive with that of another cluster, so their versions must differ.
        let floor = self.initialCommands.isEmpty ? 0 : random % Self.maxVersionFloor
        var operations: [AnyCommand] = self.bootstrap.groupTable.slots
            .filter { $0.group == self.group }
            .map { AnyCommand(AdoptSlots(slots: $0.slots, epoch: Epoch(1), versionFloor: floor)) }
        if version > .release03 { operations.append(AnyCommand(SetGroupVersion(to: version))) }
        // The index is complete from the start, since each group has the entries of all first rows
        // as soon as it owns their lists.
        let build = IndexBuild.start(after: nil).advanced(to: .complete)
        operations.append(AnyCommand(SetIndexBuild(build, replacing: nil)))
        let first = [
            AnyCommand(CreateAccessKey(key)), AnyCommand(PreregisterEntries([key.globalEntry])),
        ]
        operations += (first + self.initialCommands).filter { command in
            command.slot.map { self.bootstrap.groupTable.group(owning: $0) == self.group } ?? true
        }
        return operations
    }

    /// Returns whether the group is still uninitialized, or `nil` if it cannot answer now. A group
    /// whose slots have all moved away counts as initialized.
    private func isMissing(in meta: MetaNode) async -> Bool? {
        var query =
            self.group == .system ? AnyQuery(ClusterQuery()) : AnyQuery(AppliedQuery())
        // After a slow election, a duty's command can precede the entry, and must not pass for it.
        if let own = self.bootstrap.groupTable.slots.first(where: { $0.group == self.group }) {
            query = AnyQuery(SlotQuery(of: own.slots.first))
        }
        let request = QueryRequest(group: self.group, freshness: .linearizable, query: query)
        do {
            let answer = try await meta.query(request).answer
            return answer == .absent
                || answer.found(by: AppliedQuery.self)?.isBeforeCommands == true
        } catch GroupRefusal.notLeader {
            // The new leader will do it.
            return false
        } catch { return nil }
    }
}
