import ClusterClient
import FileClient
import Health
import IORuntime
import Node
import Primitives
import SimulatedRuntime

/// Takes the cluster at its word. Whenever the status, `ok-to-stop` or a drain says that nodes may
/// go, the other nodes' disks must have every acknowledged chunk and log entry, and every group
/// must keep a quorum. Whenever the status says `data_lost`, a chunk must be unreadable.
///
/// An answer is wrong if the disks contradict it in the same way both before the question and after
/// the answer, so a fault in between raises no alarm. A record that is missing counts as present
/// only while the metadata lists it, and nobody can know better:
///
/// | its node | for how long |
/// |---|---|
/// | has silent corruption | until `DiskSurveyor.reportLag` after the store has reported it |
/// | had a disk exchanged while it ran | for `DiskSurveyor.reportLag`, or until it restarts |
/// | has it on a disk that failed or was unplugged | for `DiskSurveyor.reportLag` |
/// | has just stopped answering | for `ReportTable.silenceLimit`, only in the printed status |
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class AnswerChecker: @unchecked Sendable {
    /// A statement that nothing is lost if `gone` leave `nodes`.
    private struct Promise {
        let source: String
        let gone: [NodeID]
        let nodes: Set<NodeID>
        var silent: Set<NodeID> = []
        /// Whether it says only that nothing more is lost than already is.
        var isRelative = false

        func losses(in survey: DiskSurvey) -> Set<String> {
            let remaining = self.nodes.subtracting(self.gone)
            let lost = survey.losses(keeping: remaining, silent: self.silent)
            guard self.isRelative, !lost.isEmpty else { return lost }
            return lost.subtracting(survey.losses(keeping: self.nodes))
        }
    }

    private static let answerTimeout: Duration = .seconds(4)

    /// The first wrong answer of each kind.
    package private(set) var violations: [String] = []
    /// The number of statements that were compared with the disks.
    package private(set) var promiseCount = 0
    /// Whether the run keeps all chunks within reach, so that even `data_unavailable` is wrong.
    package var expectsAvailability = false
    let surveyor: DiskSurveyor
    private let cluster: SimulatedCluster
    private var wrongSources: Set<String> = []
    private var drained: [NodeID] = []
    /// Since when the leaders have counted chunks as lost, although none is.
    private var miscountedSince: Instant?
    private var admin: ClusterOperator?

    package init(_ cluster: SimulatedCluster) {
        self.cluster = cluster
        self.surveyor = DiskSurveyor(cluster)
    }

    /// Asks random nodes, on average once in each `period`, until the task is cancelled.
    func watch(every period: Duration) async {
        let simulator = self.cluster.simulator
        var generator = SeededGenerator(seed: ~simulator.seed)
        while !Task.isCancelled {
            let pause = generator.duration(in: .zero...(period * 2))
            do { try await simulator.loop.sleep(for: pause) } catch { return }
            guard let machine = generator.pick(self.cluster.running) else {
                // Nobody can correct a count meanwhile.
                self.miscountedSince = nil
                continue
            }
            let status = await self.check { await self.status(on: machine) }
            guard let member = generator.pick(status?.nodes.filter(\.isDraining) ?? []) else {
                continue
            }
            await self.checkDrain(of: NodeID(member.id))
        }
    }

    /// Compares everything that follows from a status with the disks, and returns that status.
    @discardableResult
    package func check(_ ask: () async -> ClusterStatus?) async -> ClusterStatus? {
        let before = self.surveyor.survey()
        self.checkDrainedNodes(in: before)
        guard let status = await ask() else { return nil }
        let started = self.cluster.machines.filter(\.isRunning).map { self.cluster.nodeID(of: $0) }
        let running = before.running.union(started)
        var promises = Self.promises(of: status, since: before, started: started)
        for member in status.nodes where status.reasonsNotToStop(member.id).isEmpty {
            let gone = [NodeID(member.id)]
            promises.append(
                Promise(source: "ok-to-stop", gone: gone, nodes: running, isRelative: true))
        }
        // The JSON and the web app have this number even while nodes are down.
        let choices = DiskSurvey.choices(of: status.toleratedLosses ?? 0, among: running)
        for gone in choices.dropFirst() {
            promises.append(Promise(source: "toleratedLosses", gone: gone, nodes: running))
        }
        self.verify(promises, since: before)
        self.checkDataLost(in: status, since: before)
        for problem in status.problems
        where self.expectsAvailability && problem.check == .dataUnavailable {
            self.record("data_unavailable", "says \(problem.details), but every chunk is readable")
        }
        return status
    }

    /// Notes that a drain has finished and won't be cancelled. The operator may unplug the node at
    /// any later time, so writes that are acknowledged later must not need it either.
    func drainFinished(of node: NodeID) {
        self.drained.append(node)
        self.checkDrainedNodes(in: self.surveyor.survey())
    }

    func checkDrainedNodes(in survey: DiskSurvey) {
        guard !self.drained.isEmpty else { return }
        let promise = Promise(source: "a finished drain", gone: self.drained, nodes: survey.nodes)
        self.verify([promise], since: survey)
    }

    private func status(on machine: SimulatedNode) async -> ClusterStatus? {
        guard let client = self.cluster.node(on: machine)?.cluster else { return nil }
        return await self.cluster.run(on: machine, timeout: Self.answerTimeout) {
            await HealthMonitor(client).check()
        }
    }

    /// Asks once what `holdfast node drain` asks until the answer is yes.
    private func checkDrain(of node: NodeID) async {
        let admin = self.admin ?? self.cluster.makeOperator()
        self.admin = admin
        let (before, client) = (self.surveyor.survey(), self.cluster.clientMachine)
        let now = client.environment.now
        let isDrained = await self.cluster.run(on: client, timeout: Self.answerTimeout) {
            () async -> Bool in
            do { return try await admin.awaitDrain(of: node, by: now) { _ in } } catch {
                return false
            }
        }
        guard isDrained == true else { return }
        let nodes = before.nodes.union(self.cluster.machines.map { self.cluster.nodeID(of: $0) })
        self.verify(
            [Promise(source: "a drain", gone: [node], nodes: nodes, isRelative: true)],
            since: before)
    }

    /// Reads the lines that `holdfast status` prints.
    private static func promises(
        of status: ClusterStatus, since before: DiskSurvey, started: [NodeID]
    ) -> [Promise] {
        var silent: Set<NodeID> = []
        for member in status.nodes where member.isResponding {
            guard let age = member.staleSeconds else { continue }
            if Duration.seconds(age) < ReportTable.silenceLimit { silent.insert(NodeID(member.id)) }
        }
        let nodes = before.nodes.union(started).union(silent)
        var promises: [Promise] = []
        func add(_ source: String, _ choices: [[NodeID]]) {
            promises += choices.map {
                Promise(source: source, gone: $0, nodes: nodes, silent: silent)
            }
        }
        let lines = StatusTable(status).lines
        if lines.contains("HEALTHY") {
            // This is P1, whatever the other lines admit. The status lists new voters before their
            // group has stopped needing a majority of the old ones.
            let voterSets: [[NodeID]] = before.groups.values.flatMap { $0.voterSets }
            let voters = voterSets.map { $0.count }.min() ?? 1
            let copies = status.copies ?? 1
            add("HEALTHY", DiskSurvey.choices(of: min((voters - 1) / 2, copies - 1), among: nodes))
        }
        if let count = status.toleratedLosses,
            lines.contains(where: { $0.hasPrefix("durability:") })
        {
            add("the durability line", DiskSurvey.choices(of: count, among: nodes))
        }
        for line in lines where line.hasPrefix("zones:") {
            let clauses = line.splitBytes(separator: ";").map { String($0) }
            for clause in clauses where clause.hasByteSuffix(" may be lost") {
                let words = clause.splitBytes(separator: " ").map { String($0) }
                for zone in Set(status.nodes.map(\.zone)).sorted()
                where words.contains(zone) || words.contains("any") {
                    let members = status.nodes.filter { $0.zone == zone }
                    add("the zones line", [members.map { NodeID($0.id) }])
                }
            }
        }
        return promises
    }

    private func verify(_ promises: [Promise], since before: DiskSurvey) {
        self.promiseCount += promises.count
        let doubtful = promises.filter {
            !self.wrongSources.contains($0.source) && !$0.losses(in: before).isEmpty
        }
        guard !doubtful.isEmpty else { return }
        let after = self.surveyor.survey()
        for promise in doubtful {
            let lost = promise.losses(in: before).intersection(promise.losses(in: after))
            guard let first = lost.min() else { continue }
            self.record(
                promise.source,
                "says that nodes \(promise.gone) may go, but that loses \(first) "
                    + "and \(lost.count - 1) more")
        }
    }

    private func checkDataLost(in status: ClusterStatus, since before: DiskSurvey) {
        let now = self.cluster.simulator.now
        let since = self.miscountedSince ?? now
        // A node that reaches no leader knows no count, so its answer doesn't end a wrong one.
        if status.uncountedGroups.isEmpty { self.miscountedSince = nil }
        guard let problem = status.problems.first(where: { $0.check == .dataLost }) else { return }
        // A chunk on a store that is down is only unavailable.
        let members = Set(status.nodes.map { NodeID($0.id) })
        for survey in [before, self.surveyor.survey()] {
            let remaining = members.subtracting(survey.unreadable)
            guard survey.lostChunks(keeping: remaining).isEmpty else {
                self.miscountedSince = nil
                return
            }
        }
        // A chunk that was counted may just have been deleted, or its disk may have returned.
        if status.repairs.chunksWithoutCopy > 0, now < since + DiskSurveyor.reportLag {
            self.miscountedSince = since
            return
        }
        self.record("data_lost", "says \(problem.details), but every chunk is readable")
    }

    private func record(_ source: String, _ text: String) {
        guard self.wrongSources.insert(source).inserted else { return }
        self.cluster.simulator.note("violation", "\(source) \(text)")
        self.violations.append("\(source) \(text)")
    }
}
