import FileClient
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation
import SyncAgent

/// A machine with a synced folder, its agent and its user.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
final class SimulatedDevice: @unchecked Sendable {
    static let folder = "/synced"
    private static let stateFolder = "/synced/.holdfast"
    private static let unmountedFolder = "/unmounted"
    /// The most edits that race with the agent. Each causes more system calls, and so more races.
    private static let maxRaces = 40
    /// The number of first steps that are often stories, before chance has destroyed their folders.
    private static let openingSteps = 3

    let machine: SimulatedNode
    let user: DeviceUser
    /// The number of conflicts that the agent has reported.
    private(set) var conflictCount = 0

    private let cluster: SimulatedCluster
    private let scenario: SyncScenario
    private let model: EditModel
    private let answers: UserAnswers
    private var writes: Bool
    private var clientOptions: FileClientOptions
    private var options: SyncOptions
    private var random: SeededGenerator
    private var running: (agent: SyncAgent, task: SpawnedTask, process: SimulatedEnvironment)?
    private var shownStatus = ""
    private var raceCount = 0
    /// The number of the agent's threads that are suspended between two system calls.
    private var preemptedCount = 0
    private var isBetweenActions = false

    private var simulator: Simulator { self.cluster.simulator }

    /// Creates the folder, often with files that the first sync has to merge.
    init(
        _ index: Int, _ cluster: SimulatedCluster, _ scenario: SyncScenario, _ model: EditModel,
        drive: DriveObserver, client: FileClientOptions, remotePath: String
    ) throws(FileError) {
        let simulator = cluster.simulator
        self.machine = simulator.makeNode("d\(index + 1)", host: "10.0.2.\(index + 1)", loops: 1)
        self.machine.disk.folderConditions = scenario.devices[index]
        model.script.tell(
            self.machine.name, "disk: \(SyncScenario.describe(scenario.devices[index]))")
        self.cluster = cluster
        self.scenario = scenario
        self.model = model
        let awaitsCloning = scenario.hasClone && index == scenario.devices.count - 1
        self.writes = index == 0 || !(scenario.hasOneWriter || awaitsCloning)
        let checker =
            index == 0 && scenario.hasOneWriter
            ? OnlyWriterChecker(model, drive, hasBirthTimes: scenario.devices[0].hasBirthTimes)
            : nil
        self.user = DeviceUser(self.machine, in: simulator, scenario, model, checker: checker)
        self.answers = UserAnswers(self.user, drive, in: simulator)
        self.clientOptions = client
        self.random = model.script.generator(self.machine.name)
        self.options = SyncOptions(folder: Self.folder, remotePath: remotePath)
        self.options.hostName = self.machine.name
        self.options.includesShares = scenario.hasShareInside
        if self.random.chance(0.5) {
            self.options.maxTrashBytes = UInt64(self.random.below(50_000))
        }
        if self.random.chance(0.3), scenario.hasFaults {
            model.script.tell(self.machine.name, "its connections keep breaking")
            simulator.network.cutConnections(from: self.machine, afterBytes: 1_000..<200_000)
        }
        self.options.log = { [unowned self] in self.observe($0) }
        if index == 0, scenario.hasExclusion {
            self.options.excludedPaths = [DeviceUser.excludedFolder]
            self.options.moveExclusions = { [unowned self] moved in
                self.options.excludedPaths = self.options.excludedPaths.map { moved[$0] ?? $0 }
            }
        }
        try self.changeMounts { root throws(FileError) in
            try root.createFolder(Self.name(Self.folder))
            try root.createFolder(Self.name(Self.stateFolder))
        }
        if scenario.hasViewer, self.writes { self.user.createSharedFolders() }
        for count in 0..<(self.writes ? self.random.below(6) : 0)
        where self.user.begin("\(self.machine.name)-first\(count)") {
            self.user.act()
        }
        self.user.finish()
        if index == 0 { self.user.createFixtures() }
    }

    /// The agent of the current process, if it has started one.
    var agent: SyncAgent? { self.running?.process.isAlive == true ? self.running?.agent : nil }

    /// Starts an agent in the machine's process.
    func start() {
        self.user.reviewPowerCut()
        let process = self.machine.environment
        let loop = process.loops[0]
        let client = FileClient(process, loop: loop, options: self.clientOptions)
        let agent = SyncAgent(
            process, loop: loop, client: client, stores: SimulatedStoreFactory(self.machine),
            options: self.options)
        let task = loop.spawn {
            await agent.run()
            client.close()
        }
        self.running = (agent, task, process)
    }

    /// Lets the user work until `end`, and then leaves the device in a state that can converge.
    func work(until end: Instant) async throws {
        let loop = self.simulator.loop
        self.machine.disk.beforeFolderCall = { [unowned self] in self.disturb() }
        if self.scenario.preemptionProbability > 0 {
            self.machine.disk.beforeFileCall = self.machine.disk.beforeFolderCall
        }
        var pauses = self.model.script.generator("\(self.machine.name)-pauses")
        for index in 0... {
            guard loop.now < end else { break }
            self.isBetweenActions = true
            try await loop.sleep(for: SyncScenario.pause(&pauses))
            self.isBetweenActions = false
            self.attend()
            guard self.user.begin("\(self.machine.name)-\(index)") else { continue }
            try await self.takeStep(isOpening: index < Self.openingSteps)
        }
        self.machine.disk.beforeFolderCall = {}
        self.machine.disk.beforeFileCall = {}
    }

    private func takeStep(isOpening: Bool) async throws {
        let loop = self.simulator.loop
        var random = SeededGenerator(seed: self.user.random.next())
        let offset = UInt64(1 + random.below(20))
        if random.chance(0.1), self.machine.disk.folderConditions.inodeOffset > 0 {
            self.tell("inode numbers change")
            self.machine.disk.folderConditions.inodeOffset = offset
        }
        if random.chance(0.04), self.writes, self.scenario.unmounts {
            try self.setMounted(false)
            try await loop.sleep(for: random.duration(in: .zero...(.seconds(5))))
            while !self.machine.hasPower { try await loop.sleep(for: .milliseconds(100)) }
            try self.setMounted(true)
        } else if self.scenario.changesRules, random.chance(0.04) {
            await self.exclude(random.pick([[], ["a"], ["b", "a/a"]]) ?? [])
        } else if self.scenario.hasShareInside, random.chance(0.03) {
            self.user.renameShare()
        } else if self.scenario.hasShareInside, random.chance(0.02) {
            self.user.removeShare(partly: true)
            try await loop.sleep(for: random.duration(in: .zero...(.seconds(9))))
            while !self.machine.hasPower { try await loop.sleep(for: .milliseconds(100)) }
            self.user.removeShare(partly: false)
        } else if self.writes, random.chance(isOpening ? 0.6 : 0.04),
            let story = random.pick(self.scenario.stories)
        {
            try await self.user.play(story) {
                if let status = self.agent?.status { self.answers.read(status) }
            }
            if story == .deleteTwice, let agent { self.answers.answer(agent, all: true) }
        } else if self.writes {
            self.user.act(isRacing: self.preemptedCount > 0)
        }
    }

    /// Boots from an image of another device's disk, which is taken at some time before `end`. The
    /// clone has the same state, inodes, host name and session.
    func becomeClone(of original: SimulatedDevice, before end: Instant) async throws {
        let span = max(.zero, end - self.simulator.now) / 2
        try await self.simulator.loop.sleep(for: self.random.duration(in: .zero...span))
        guard [self, original].allSatisfy({ $0.machine.isRunning && $0.isBetweenActions }) else {
            return
        }
        self.tell("boots from an image of \(original.machine.name)")
        self.user.continueWork(of: original.user)
        self.machine.restoreDisk(original.machine.snapshotDisk())
        self.machine.disk.folderConditions = original.machine.disk.folderConditions
        let log = self.options.log
        (self.options, self.clientOptions) = (original.options, original.clientOptions)
        (self.options.log, self.writes) = (log, true)
        self.machine.restart()
        self.start()
    }

    /// Prepares for the final comparison, after all faults have been healed.
    func recover() async {
        self.machine.correctWallClock()
        self.user.finish()
        if !self.options.excludedPaths.isEmpty { await self.exclude([]) }
        // Otherwise the agent must notice every change by itself.
        guard self.machine.disk.folderConditions.eventLossProbability > 0 else { return }
        self.machine.disk.folderConditions.eventLossProbability = 0
        self.agent?.verify()
    }

    /// Looks at the agent's status, and answers the questions that are due, or `all`.
    func attend(all: Bool = false) {
        guard let agent, case let status = agent.status else { return }
        if self.statusText != self.shownStatus {
            self.shownStatus = self.statusText
            self.simulator.note(self.machine.name, "status: \(self.shownStatus)")
        }
        for notice in status.notices where notice.code == "share-removed" {
            self.user.include(notice.path)
        }
        self.answers.read(status)
        self.answers.answer(agent, all: all)
    }

    /// Checks that each file in the local trash has a record, and the content that was synced.
    func checkTrash() throws(FileError) {
        let tree = try self.machine.openFolder(Self.folder)
        for item in try LocalTrash(tree, self.machine.environment).oldestFirst {
            let path = Array(".holdfast/trash/\(item.id)".utf8)
            guard let status = try tree.status(path) else { continue }
            let synced = self.model.edit(withHash: item.record.hash.flatMap { Hex.decode($0) })
            if try self.user.edit((path, status), in: tree) != synced {
                self.model.fail(
                    .trash, "\(self.machine.name) has trashed an edit of \(item.record.path)")
            }
        }
    }

    var statusText: String {
        guard let status = self.agent?.status else { return "not running" }
        return "\(status.state), \(status.pendingItems) pending"
            + status.problems.map { ", \($0.path): \($0.code) (\($0.message))" }.joined()
    }

    /// Checks what the agent has done. One that only receives is often killed before its commit.
    private func observe(_ event: SyncEvent) {
        guard self.machine.isRunning else { return }
        self.simulator.note(self.machine.name, "agent: \(event)")
        if case .conflict = event {
            self.conflictCount += 1
            // A file that was ignored for a while has no synced state to compare with.
            if !self.writes, !self.scenario.changesRules {
                self.model.fail(
                    .falseConflict, "\(self.machine.name) only receives, but has a \(event)")
            }
        }
        guard !self.writes, self.random.chance(10 * self.scenario.interruptionProbability) else {
            return
        }
        self.tell("the agent is killed")
        self.machine.crash()
        let downtime = SyncScenario.pause(&self.random)
        self.simulator.loop.spawn {
            do { try await self.simulator.loop.sleep(for: downtime) } catch { return }
            guard self.machine.hasPower, !self.machine.isRunning else { return }
            self.machine.restart()
            self.start()
        }
    }

    /// Runs before each of the agent's system calls. Faults at random times would rarely hit the
    /// moments in which it works.
    private func disturb() {
        if self.writes, self.user.folder == Self.folder, self.raceCount < Self.maxRaces,
            self.random.chance(self.scenario.raceProbability)
        {
            self.raceCount += 1
            self.user.race(as: "\(self.machine.name)-race\(self.raceCount)")
        }
        if self.random.chance(self.scenario.preemptionProbability) { self.preempt() }
        guard self.random.chance(self.scenario.interruptionProbability) else { return }
        let delay = self.random.duration(
            in: .zero...(self.scenario.rates.link.delay.upperBound * 8))
        self.simulator.loop.spawn {
            do { try await self.simulator.loop.sleep(for: delay) } catch { return }
            self.interrupt()
        }
    }

    /// Lets time pass in the middle of blocking work, in which users, transfers, other agents and
    /// faults go on.
    private func preempt() {
        let span = SyncScenario.pause(&self.random) / (self.random.chance(0.2) ? 1 : 50)
        self.simulator.note(self.machine.name, "a thread is preempted for \(span)")
        self.preemptedCount += 1
        self.machine.environment.preempt(for: span)
        self.preemptedCount -= 1
        self.simulator.note(self.machine.name, "the thread continues")
    }

    private func interrupt() {
        guard self.machine.isRunning else { return }
        if self.random.chance(0.1) {
            self.tell("changes its network")
            return self.simulator.network.changeNetwork(of: self.machine)
        }
        guard self.random.chance(0.4) else {
            self.tell("its connections are reset")
            for node in self.cluster.machines {
                self.simulator.network.resetConnections(between: self.machine, and: node)
            }
            return
        }
        let isKilled = self.random.chance(0.5)
        self.tell(isKilled ? "the agent is killed" : "loses power")
        if isKilled { self.machine.crash() } else { self.machine.powerCut() }
        self.machine.restart()
        self.start()
    }

    /// Stops the agent cleanly, and starts one that leaves these paths on the server.
    private func exclude(_ paths: [String]) async {
        self.tell("user excludes \(paths)")
        self.options.excludedPaths = paths
        guard let (_, task, process) = self.running, process.isAlive else { return }
        task.cancel()
        let hasStopped = await self.cluster.run(on: self.machine, timeout: .seconds(120)) {
            await task.finished()
            return true
        }
        guard process.isAlive else { return }
        guard hasStopped == true else {
            return self.model.fail(.run, "the agent of \(self.machine.name) didn't stop")
        }
        self.start()
    }

    /// Swaps the folder with an empty mount point.
    private func setMounted(_ isMounted: Bool) throws(FileError) {
        guard self.machine.hasPower, isMounted != (self.user.folder == Self.folder) else { return }
        self.user.finish()
        self.tell(isMounted ? "mounted" : "unmounted")
        let (folder, away) = (Self.name(Self.folder), Self.name(Self.unmountedFolder))
        try self.changeMounts { root throws(FileError) in
            guard isMounted else {
                try root.rename(folder, to: away)
                return try root.createFolder(folder)
            }
            if try !root.removeFolder(folder) {
                self.model.fail(.mountPoint, "the agent of \(self.machine.name) wrote to it")
            }
            try root.rename(away, to: folder)
        }
        self.user.folder = isMounted ? Self.folder : Self.unmountedFolder
    }

    private func changeMounts(
        _ body: (SimulatedFolderTree) throws(FileError) -> Void
    ) throws(FileError) {
        let capacity = self.machine.disk.capacityBytes
        self.machine.disk.capacityBytes = .max
        defer { self.machine.disk.capacityBytes = capacity }
        let root = try self.machine.openFolder("/")
        try body(root)
        // These renames stand for mounts, so a power cut must not revert them.
        try root.sync([Self.name(Self.stateFolder)])
    }

    private func tell(_ text: String) { self.model.script.tell(self.machine.name, text) }

    private static func name(_ path: String) -> [UInt8] { Array(path.utf8.dropFirst()) }
}
