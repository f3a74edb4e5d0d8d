import APITesting
import Catalog
import FileClient
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation

/// A program that changes the whole drive through the API, as the web app would. It also moves
/// items out of a shared folder and into it.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
final class DriveWriter: @unchecked Sendable {
    typealias Listing = [(remote: RemoteItem, item: SyncItem)]

    private let drive: RemoteFolder
    private let simulator: Simulator
    private let scenario: SyncScenario
    private let model: EditModel
    /// The generator of the current step.
    private var random = SeededGenerator(seed: 0)

    init(
        _ drive: RemoteFolder, in simulator: Simulator, _ scenario: SyncScenario, _ model: EditModel
    ) {
        self.drive = drive
        self.simulator = simulator
        self.scenario = scenario
        self.model = model
    }

    /// Returns the drive's items, sorted by path.
    func list() async throws(FileClientError) -> Listing {
        var listing: Listing = []
        var prefixes: [UInt64: String] = [:]
        _ = try await self.drive.items(below: self.drive.number) { page in
            for remote in page {
                let path = (prefixes[remote.place.parent] ?? "") + remote.place.name
                prefixes[remote.number] = path + "/"
                let kind: SyncItem.Kind =
                    remote.file.map(\.attributes).map {
                        $0.isSymbolicLink ? .link : $0.isExecutable ? .executable : .file
                    } ?? .folder
                let edit = self.model.edit(withHash: remote.file?.contentHash)
                if kind != .folder, edit == nil {
                    self.model.fail(.foreignContent, "\(path) in the drive")
                }
                listing.append((remote, SyncItem(path: path, kind: kind, edit: edit)))
            }
        }
        return listing.sorted { $0.item.path < $1.item.path }
    }

    /// - Parameter owner: The drive's owner, who uses the text editor.
    func work(as owner: APIClient, until end: Instant) async throws {
        var pauses = self.model.script.generator("writer")
        for index in 0... {
            guard self.simulator.now < end else { return }
            try await self.simulator.loop.sleep(for: SyncScenario.pause(&pauses) * 2)
            guard let step = self.model.script.step("writer-\(index)") else { continue }
            self.random = step.random
            do throws(FileClientError) { try await self.act(as: owner) } catch {
                self.simulator.note("writer", "\(error)")
            }
        }
    }

    /// Moves an item of `listing` into another of its folders, unless the server refuses that.
    func move(_ path: String, into folder: String, in listing: Listing) async {
        guard let remote = listing.first(where: { $0.item.path == path })?.remote,
            let parent = listing.first(where: { $0.item.path == folder })?.remote
        else { return self.model.fail(.run, "the drive lacks \(path) or \(folder)") }
        let place = RemotePlace(parent: parent.number, name: remote.place.name)
        do throws(FileClientError) {
            try await self.apply(
                .move(remote.number, from: remote.place, to: place), "moves \(path) to \(folder)")
        } catch { self.simulator.note("writer", "\(error)") }
    }

    /// Creates a folder with one file, if the drive has the folder above it.
    func createFolder(_ path: String, with file: String) async throws(FileClientError) {
        let name = SyncItem.name(of: path)
        guard let parent = try await self.list().first(where: { "\($0.item.path)/\(name)" == path })
        else { return }
        self.model.type("\(path)/\(file)")
        let place = RemotePlace(parent: parent.remote.number, name: name)
        try await self.apply(.createFolder(place), "creates the folder \(path)")
        guard let folder = try await self.list().first(where: { $0.item.path == path }) else {
            return
        }
        try await self.put(
            .new(RemotePlace(parent: folder.remote.number, name: file)), "\(path)/\(file)")
    }

    /// Makes one change. Its condition guarantees that it destroys only what was listed.
    private func act(as owner: APIClient) async throws(FileClientError) {
        let listing = try await self.list()
        let folder = self.random.pick(listing.filter { $0.item.kind == .folder } + [nil]) ?? nil
        let place = RemotePlace(
            parent: folder?.remote.number ?? self.drive.number,
            name: self.random.pick(self.scenario.names.filter { $0 != SyncScenario.ignoredName })
                ?? "")
        let path = (folder.map { $0.item.path + "/" } ?? "") + place.name
        let fixed =
            [SyncWorkload.sharedFolder] + (self.scenario.hasIgnoredFile ? [".holdfastignore"] : [])
        let target = self.random.pick(listing.filter { !fixed.contains($0.item.path) })
        switch (self.random.below(5), target) {
        case (0, _): try await self.apply(.createFolder(place), "creates the folder \(path)")
        case (1, let (remote, item)?):
            try await self.apply(
                .move(remote.number, from: remote.place, to: place), "moves \(item) to \(path)")
        case (2, let (remote, item)?):
            for (_, other) in listing where (other.path + "/").hasBytePrefix(item.path + "/") {
                self.model.release(other.edit)
            }
            let change: RemoteChange =
                remote.file.map {
                    .deleteFile(remote.number, at: remote.place, version: $0.version)
                }
                ?? .deleteFolder(remote.number, at: remote.place, change: remote.change)
            try await self.apply(change, "deletes \(item)")
        case (3, let (remote, item)?):
            guard let file = remote.file else { return }
            self.model.release(item.edit)
            if self.random.chance(0.5) { return await self.save(over: item, remote, as: owner) }
            try await self.put(.version(of: remote.number, replacing: file.version), item.path)
        default: try await self.put(.new(place), path)
        }
    }

    /// Saves a few times as the text editor does, so that agents meet replaced saves.
    private func save(over item: SyncItem, _ remote: RemoteItem, as owner: APIClient) async {
        var old = item.edit
        for _ in 0...self.random.below(3) {
            guard let edge = self.random.pick(owner.cluster.running) else { return }
            let (content, expected) = (self.model.nextHeader, old)
            let edit = self.model.record(content)
            self.model.script.tell("writer", "saves edit \(edit) to \(item.path)")
            self.model.release(expected)
            self.model.require(edit, origin: "\(item.path) in the drive")
            let isSaved = await owner.save(
                content, to: "\(owner.name):\(ItemNumber(rawValue: remote.number))",
                keepsVersion: false, self.model.contents.model, through: edge
            ) { self.model.edit(of: $0) == expected }
            guard isSaved else { return self.model.release(edit) }
            old = edit
        }
    }

    private func put(_ destination: Destination, _ path: String) async throws(FileClientError) {
        let content = self.model.nextHeader
        let edit = self.model.record(content)
        let now = SimulatedNode.firstWallClock.milliseconds * 1_000_000
        let attributes = FileAttributes(
            modifiedNanoseconds: now + Int64(self.simulator.now.nanoseconds))
        // Required beforehand, because a user may overwrite it before the response arrives.
        self.model.require(edit, origin: "\(path) in the drive")
        var isStored = false
        defer { if !isStored { self.model.release(edit) } }
        isStored = try await self.apply(
            .put(destination, bytes: content, attributes), "writes edit \(edit) to \(path)")
    }

    /// Returns whether the change has certainly been applied.
    @discardableResult
    private func apply(_ change: RemoteChange, _ text: String) async throws(FileClientError) -> Bool
    {
        self.model.script.tell("writer", text)
        guard case .failure(let refusal) = try await self.drive.apply([change])[0] else {
            return true
        }
        self.model.script.tell("writer", "refused: \(refusal.code)")
        return false
    }
}
