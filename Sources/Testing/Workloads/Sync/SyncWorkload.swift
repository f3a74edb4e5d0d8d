import APIDocuments
import APITesting
import Catalog
import FileClient
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation
import SyncAgent
import Telemetry

/// Users edit files on devices that run the sync agent, and a program edits them through the API.
/// They tell the `EditModel` what they wrote and destroyed. The workload checks that:
///
/// 1. All agents become up to date, all copies are then equal, and verifying them changes nothing.
/// 2. Every edit that nobody knowingly overwrote or deleted is in a file (P12).
/// 3. No file ever has content that nobody wrote.
/// 4. If only one user writes, their agent changes their folder only as they have answered.
/// 5. No agent writes to an empty mount point.
/// 6. The local trashes have only synced content, and know where it came from.
/// 7. A device that only receives never creates a conflict copy, however often it crashes.
/// 8. With a share inside the folder, no edit gets into a drive in which no user has put it.
/// 9. No recipient or link ever reads, even for one commit, an edit that the only writer hasn't put
///    there, also if another member moves items within the share (`ShareViewer`).
/// 10. The server never has an ignored file, or a name that no user typed (`DriveObserver`).
/// 11. No question is needless (`UserAnswers`), and an answer covers only what it showed.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class SyncWorkload: SimulatedWorkload, @unchecked Sendable {
    package static let name = "sync"
    package static let buckets = [SyncWorkload.owner, SyncWorkload.guest]
    static let sharedFolder = "shared"
    /// How long the devices may take to converge after the last fault.
    static let recoveryTimeout: Duration = .seconds(400)
    private static let (owner, guest) = ("ada", "ben")

    let scenario: SyncScenario
    let model: EditModel
    private(set) var devices: [SimulatedDevice] = []
    private let cluster: SimulatedCluster
    private let observer: DriveObserver
    private var writer: DriveWriter?
    /// Lists the drive with the share that is inside the folder.
    private var sharer: DriveWriter?
    /// The first of the `ShareViewer`'s folders, as a member who may also move items sees it.
    private var editedShare: RemoteFolder?
    private var owner: APIClient?

    private var simulator: Simulator { self.cluster.simulator }
    package var violations: [String] { self.model.violations }
    package var checkedOperations: Int { self.model.editCount }

    init(_ cluster: SimulatedCluster, _ scenario: SyncScenario, _ script: SyncScript) {
        self.cluster = cluster
        self.scenario = scenario
        self.model = EditModel(script, in: cluster.simulator)
        self.observer = DriveObserver(self.model)
        cluster.simulator.observers.append(self.observer)
        for name in scenario.names + [Self.sharedFolder, ".holdfastignore"] {
            self.model.type(name)
        }
    }

    package convenience init(_ cluster: SimulatedCluster, span: Duration, random: SeededGenerator) {
        var random = random
        let scenario = SyncScenario(span: span, SyncReduction(), &random)
        self.init(cluster, scenario, SyncScript(seed: random.next(), in: cluster.simulator))
    }

    /// Creates the users and the devices, and waits until each agent has set up its folder.
    package func setUp() async throws {
        let process = self.cluster.clientMachine.environment
        let owner = try await self.signUp(Self.owner)
        let client = FileClient(process, loop: process.loops[0], options: owner)
        let drive = try await RemoteFolder.open(Self.owner, createsMissing: false, client: client)
        var (path, guest) = (Self.owner, owner)
        if self.scenario.isShared, let drives = client.drives {
            _ = try await drive.apply([
                .createFolder(RemotePlace(parent: drive.number, name: Self.sharedFolder))
            ])
            let folder = try await drives.existing("\(Self.owner)/\(Self.sharedFolder)")
            guest = try await self.signUp(Self.guest)
            try await drives.send(Self.share(folder, with: Self.guest, as: .editor))
            path = folder.id
        }
        if self.scenario.hasShareInside { try await self.shareFolder(with: client) }
        for index in self.scenario.devices.indices {
            let user = try await self.deviceSession(of: index == 1 ? guest : owner, for: path)
            let device = try SimulatedDevice(
                index, self.cluster, self.scenario, self.model, drive: self.observer, client: user,
                remotePath: path)
            self.devices.append(device)
            device.start()
        }
        let end = self.simulator.now + Self.recoveryTimeout
        while !self.devices.allSatisfy({
            [.upToDate, .incomplete].contains($0.agent?.status.state)
        }) {
            guard self.simulator.now < end else {
                throw APIClient.StepError(step: "the first sync: \(self.devices.map(\.statusText))")
            }
            try await self.simulator.loop.sleep(for: .milliseconds(100))
        }
        self.writer = DriveWriter(drive, in: self.simulator, self.scenario, self.model)
        guard let checker = self.devices[0].user.checker else { return }
        if self.scenario.hasExclusion { try await self.addExcludedFolder(checker) }
        if self.scenario.hasViewer, let drives = client.drives {
            try await self.addGrants(drives, checker)
            try await self.addLinks(drives, checker)
        }
        // The deletion guard goes by the server's clock, which a jump takes out of its ten minutes.
        checker.checksDeletions = !self.scenario.faults.events.contains(where: \.fault.setsClock)
        checker.resetDeletions()
    }

    /// Creates the folder that the first device excludes, so that its user never has the content.
    private func addExcludedFolder(_ checker: OnlyWriterChecker) async throws {
        guard self.model.script.step("excluded") != nil else { return }
        self.model.script.tell("d1", "excludes \(DeviceUser.excludedFolder)")
        try await self.writer?.createFolder(DeviceUser.excludedFolder, with: "entry")
        checker.hasExclusion = true
        checker.expect(self.observer.entries(shownAs: [DeviceUser.excludedFolder]))
        try await self.simulator.loop.sleep(for: .seconds(2))
    }

    /// Shares the folders of the `ShareViewer`, which the first device has uploaded.
    private func addGrants(_ drives: DriveClient, _ checker: OnlyWriterChecker) async throws {
        let process = self.cluster.clientMachine.environment
        let guest = FileClient(
            process, loop: process.loops[0], options: try await self.signUp(Self.guest))
        for path in ShareViewer.folders {
            let isEdited = path == ShareViewer.folders[0]
            guard isEdited || self.scenario.hasOneRecipient else {
                try await self.addLink(to: path, drives, checker)
                continue
            }
            let folder = try await drives.existing("\(Self.owner)/\(path)")
            try await drives.send(
                Self.share(folder, with: Self.guest, as: isEdited ? .editor : .viewer))
            if isEdited {
                self.editedShare = try await RemoteFolder.open(
                    folder.id, createsMissing: false, client: guest)
            }
            self.model.script.tell(Self.owner, "shares \(path) with \(Self.guest)")
            checker.share(path, with: Self.guest)
        }
    }

    /// Creates public links to some files and folders.
    private func addLinks(_ drives: DriveClient, _ checker: OnlyWriterChecker) async throws {
        let skipped = [DeviceUser.largeFolder + "/", DeviceUser.excludedFolder]
        for (_, item) in try await self.writer?.list() ?? []
        where item.kind != .link && !ShareViewer.folders.contains(item.path)
            && !skipped.contains(where: { item.path.hasBytePrefix($0) })
        {
            var random = self.model.script.generator("links to \(item.path)")
            guard random.chance(item.kind == .folder ? 0.2 : 0.6),
                self.model.script.step("link-\(item.path)") != nil
            else { continue }
            try await self.addLink(to: item.path, drives, checker)
        }
    }

    private func addLink(to path: String, _ drives: DriveClient, _ checker: OnlyWriterChecker)
        async throws
    {
        let file = try await drives.existing("\(Self.owner)/\(path)")
        try await drives.send(API.createLink(file.id, body: .init(), about: file.path))
        self.model.script.tell(Self.owner, "creates a link to \(path)")
        checker.share(path, with: "the link of \(path)")
    }

    /// Has the guest share a folder with the owner.
    private func shareFolder(with owner: FileClient) async throws {
        let (process, path) = (
            self.cluster.clientMachine.environment, "\(Self.guest)/\(Self.sharedFolder)"
        )
        let client = FileClient(
            process, loop: process.loops[0], options: try await self.signUp(Self.guest))
        _ = try await RemoteFolder.open(path, createsMissing: true, client: client)
        guard let folder = try await client.drives?.existing(path) else { return }
        try await client.drives?.send(Self.share(folder, with: Self.owner, as: .editor))
        // The run's time limit bounds this wait for the share's delivery.
        while try await owner.drives?.sharedWithMe().isEmpty == true {
            try await self.simulator.loop.sleep(for: .milliseconds(100))
        }
        self.model.script.tell(Self.guest, "shares '\(Self.sharedFolder)', which devices sync too")
        try await owner.drives?.send(
            API.answerShare(folder.id, body: .init(state: "accepted"), about: folder.id))
        let drive = try await RemoteFolder.open(Self.guest, createsMissing: false, client: client)
        self.sharer = DriveWriter(drive, in: self.simulator, self.scenario, self.model)
    }

    private static func share(_ folder: FileDocument, with user: String, as role: ShareRole)
        -> EndpointCall<FileDocument>
    {
        API.setGrant(
            folder.id, body: .init(username: user, role: role.rawValue), about: folder.path)
    }

    /// Returns the options of a client with such a session as `holdfast sync` keeps.
    private func deviceSession(of user: FileClientOptions, for path: String) async throws
        -> FileClientOptions
    {
        let process = self.cluster.clientMachine.environment
        let drives = FileClient(process, loop: process.loops[0], options: user).drives
        let folder = self.scenario.hasShareInside ? nil : try await drives?.existing(path).id
        let token = try await drives?.createFileSession(
            label: "sync", scope: Requests.Scope(role: "editor", folder: folder))
        return FileClientOptions(edges: user.edges, .session(Redacted(token ?? "")))
    }

    /// Creates a user, and returns the options of a client that is signed in as them.
    private func signUp(_ name: String) async throws -> FileClientOptions {
        let user = try await APIClient.create(name, in: self.cluster)
        self.owner = self.owner ?? user
        let edges = self.cluster.machines.map { EdgeAddress(SimulatedClient.edge(of: $0)) }
        return FileClientOptions(edges: edges, .session(Redacted(user.token)))
    }

    package func run(until end: Instant) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for device in self.devices { group.addTask { try await device.work(until: end) } }
            if self.scenario.hasClone, let clone = self.devices.last {
                group.addTask { try await clone.becomeClone(of: self.devices[0], before: end) }
            }
            if self.scenario.hasDriveWriter, let writer, let owner {
                group.addTask { try await writer.work(as: owner, until: end) }
            }
            try await group.waitForAll()
        }
    }

    /// Marks the drive as a favorite, since any file would be synced and confuse the model.
    package func probe(through machine: SimulatedNode) async -> Bool {
        let list = "/v1/favorites"
        let write = await self.owner?.send("PUT", "\(list)/\(Self.owner):1", through: machine)
        guard write?.isSuccess == true else { return false }
        return await self.owner?.send("GET", list, through: machine)?.isSuccess == true
    }

    /// The agents choose their own edges.
    package func verify(through machines: [SimulatedNode]) async throws {
        guard let writer else { return }
        // Let the last interruptions pass.
        try await self.simulator.loop.sleep(for: .seconds(1))
        for device in self.devices { await device.recover() }

        if let editedShare { try await self.crossMoves(in: editedShare, writer) }
        guard let items = try await self.converge(writer) else { return }
        for device in self.devices { device.agent?.verify() }
        try await self.simulator.loop.sleep(for: .seconds(5))
        guard let verified = try await self.converge(writer) else { return }
        if verified != items {
            self.model.fail(
                .divergence,
                "verifying changed the drive: \(SyncItem.difference(verified, from: items))")
        }
        self.model.check(verified)
        for device in self.devices { try device.checkTrash() }
    }

    /// Has the only writer take items out of a share and edit them, while a member moves them
    /// within it, before or while the agent sends that.
    ///
    /// This comes after the faults. If the edit were lost, deleted or not noticed, the member's
    /// move would rightly stand, and the checks of the only writer would no longer be exact.
    private func crossMoves(in share: RemoteFolder, _ writer: DriveWriter) async throws {
        let (user, conditions) = (self.devices[0].user, self.scenario.devices[0])
        // Without birth times, an item that was moved and changed is a new one.
        guard conditions.maxWatches == .max, conditions.hasBirthTimes else { return }
        let member = DriveWriter(share, in: self.simulator, self.scenario, self.model)
        for round in 0..<3 where user.begin("cross-\(round)") {
            guard try await self.converge(writer) != nil else { return }
            let (folder, file) = ("from-\(round)", "from-\(round)/file")
            user.prepareToTakeOut(file, besides: "to-\(round)")
            guard try await self.converge(writer) != nil else { return }
            let listing = try await member.list()
            let original = self.observer.entries(shownAs: ["\(ShareViewer.folders[0])/\(folder)"])
            let takesFolder = user.random.chance(0.7)
            user.takeOut(takesFolder ? folder : file, editing: file)
            try await self.simulator.loop.sleep(for: SyncScenario.pause(&user.random))
            let moved = takesFolder && user.random.chance(0.5) ? folder : file
            // What the member moves may stay in the share as a separate item.
            user.checker?.expect(original)
            await member.move(moved, into: "to-\(round)", in: listing)
        }
    }

    /// Waits until all agents are up to date and their folders equal the drive's. Returns all items
    /// of the drive, or `nil` after a timeout.
    private func converge(_ writer: DriveWriter) async throws -> [SyncItem]? {
        let end = self.simulator.now + Self.recoveryTimeout
        let prefix = self.scenario.isShared ? Self.sharedFolder + "/" : ""
        while true {
            try await self.simulator.loop.sleep(for: .seconds(1))
            for device in self.devices {
                device.user.tidy()
                device.attend(all: true)
            }
            let isLate = self.simulator.now >= end
            guard isLate || self.devices.allSatisfy({ $0.agent?.status.state == .upToDate }) else {
                continue
            }
            var items = try await writer.list().map(\.item)
            if let sharer {
                if items.contains(where: \.isShared) {
                    self.model.fail(.leak, "the share was uploaded")
                }
                items = try await (items + sharer.list().map(\.item)).sorted { $0.path < $1.path }
            }
            let expected = items.filter { $0.path.hasBytePrefix(prefix) }.map {
                SyncItem(
                    path: String($0.path.dropFirst(prefix.count)), kind: $0.kind, edit: $0.edit)
            }
            let behind = self.devices.filter {
                $0.agent?.status.state != .upToDate || $0.user.items() != expected
            }
            if behind.isEmpty { return items }
            guard isLate else { continue }
            for device in behind {
                self.model.fail(
                    .divergence,
                    "\(device.machine.name) didn't converge: \(device.statusText); "
                        + SyncItem.difference(device.user.items(), from: expected))
            }
            return nil
        }
    }
}
