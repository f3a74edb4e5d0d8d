import APIDocuments
import FileClient
import IORuntime
import Primitives
import SyncAgent

/// An operand of `link`, `share`, `versions` or `stat` that leads into a synced folder.
///
/// Two things can make such a command act on a file that the user hasn't named:
///
/// - **The operand is also a path on the server.** In `~/Holdfast/2026`, `plan.pdf` can mean the
///   file there, or the one at the top of the drive. If both exist and differ, it is refused.
/// - **Sync is behind.** After `a.jpg` and `b.jpg` were swapped on one side, the server's `a.jpg`
///   is the disk's `b.jpg`. So the agent must have nothing left to do for the path, and the item
///   on the server must match the disk. See `SyncedComparison`.
///
/// All requests use the user's own session, since the folder's can't share.
struct SyncedOperand {
    private static let agentTimeout: Duration = .seconds(5)
    /// How long a running agent gets to sync a file that has just been saved.
    private static let syncTimeout: Duration = .seconds(5)
    private static let pollInterval: Duration = .milliseconds(100)

    private let text: String
    /// The absolute path. Only its last component can be a symbolic link.
    private let path: String
    private let folder: SyncedFolder
    private let registry: SyncRegistry
    private let client: FileClient

    /// Returns the item on the server that an operand names by its local path.
    ///
    /// - Parameter isReadOnly: Whether the command only shows something. An operand that names
    ///   one item both ways then works even if sync is behind.
    /// - Returns: `nil` if the operand must be read as a path on the server.
    /// - Throws: `CommandError` if it is ambiguous or missing, or its item isn't synced.
    static func file(
        named text: String, isReadOnly: Bool, _ client: FileClient, _ environment: RealEnvironment
    ) async throws -> FileDocument? {
        guard let drives = client.drives,
            let operand = await Self(text, client, environment)
        else { return nil }
        let exists = try await operand.registry.withFiles { files in
            // A path that leads through a file names nothing.
            do { return try files.kind(operand.path) != nil } catch { return false }
        }
        guard exists || text.hasBytePrefix("/") || operand.leadsUp else { return nil }
        let other = try await operand.meaningOnServer(drives)
        guard exists else {
            if other != nil { return nil }
            throw CommandError(FileClientError.noSuchFile(path: text))
        }
        if let other {
            let item = try await operand.isServed ? operand.find(drives) : nil
            guard let item, item.id == other.id else { throw operand.ambiguity(with: other.path) }
            if isReadOnly { return item }
        }
        return try await operand.verifiedItem(drives)
    }

    /// Returns `nil` unless the text leads into a synced folder.
    private init?(_ text: String, _ client: FileClient, _ environment: RealEnvironment) async {
        // Without HOME, no folder is synced.
        guard !text.isEmpty, let registry = try? SyncRegistry(environment) else { return nil }
        let folders: [SyncedFolder]
        do { folders = try await registry.folders() } catch {
            ErrorLine.note("paths in synced folders aren't recognized: \(error)")
            return nil
        }
        guard !folders.isEmpty else { return nil }
        var path = await registry.resolve(text)
        // A symbolic link in a synced folder is synced itself, wherever it points.
        var names = InitCommand.absolute(text).splitBytes(separator: "/")
        if !text.hasByteSuffix("/"), let name = names.popLast(), name != ".", name != ".." {
            let parent = await registry.resolve("/" + names.joined(separator: "/"))
            if folders.contains(where: { $0.contains(parent) }) { path = "\(parent)/\(name)" }
        }
        guard let folder = folders.first(where: { $0.contains(path) }) else { return nil }
        (self.text, self.path, self.folder) = (text, path, folder)
        (self.registry, self.client) = (registry, client)
    }

    private var isServed: Bool { self.folder.isServed(by: self.client) }
    private var leadsUp: Bool { self.text.splitBytes(separator: "/").contains("..") }

    // MARK: The other meaning

    /// Returns what exists if the operand is read as a path on the server. An object has no ID.
    private func meaningOnServer(_ drives: DriveClient) async throws -> (path: String, id: String?)?
    {
        do throws(FileClientError) {
            let path = try await drives.resolve(self.text)
            guard path.home == .bucket else {
                // No name in a drive is "..".
                let file = self.leadsUp ? nil : try await drives.file(at: path.withoutTrailingSlash)
                return file.map { (path: $0.path, id: Optional($0.id)) }
            }
            // `versions` takes any prefix in a bucket.
            return (path: path.description, id: nil)
        } catch {
            if case .noSuchDrive = error { return nil }
            if case .refused(let refusal, _) = error, [400, 403, 404].contains(refusal.status) {
                return nil
            }
            throw error
        }
    }

    private func ambiguity(with remote: String) -> CommandError {
        // An absolute path is ambiguous if a drive is called "home", but none is called ".".
        let local = self.text.hasBytePrefix("/") ? "/." + self.path : self.path
        return .usage(
            TransferText.printable(
                "'\(self.text)' is ambiguous: write \(local) for the synced item, or /\(remote) "
                    + "for the one on the server"))
    }

    // MARK: Finding the item

    /// The remote folder that a local one is synced with.
    private struct Top {
        let localPath: String
        /// Its ID, or else its path when syncing began, which may be another folder's by now.
        let name: String
        let isKnownByID: Bool
    }

    /// Returns the share that the path is in, or else the synced folder.
    private func top() async throws -> Top {
        let first = self.folder.relativePath(self.path).splitBytes(separator: "/").first
        if let first, let id = try await self.shareID(of: String(first)) {
            return Top(localPath: "\(self.folder.path)/\(first)", name: id, isKnownByID: true)
        }
        // The agent follows its folder when that is moved on the server.
        let id = try await self.registry.session(of: self.folder)?.folder?.id
        return Top(
            localPath: self.folder.path, name: id ?? self.folder.remotePath, isKnownByID: id != nil)
    }

    /// Returns the ID in the marker of a folder at the top, or `nil` if it has none.
    private func shareID(of name: String) async throws -> String? {
        let (root, environment) = (self.folder.path, self.registry.environment)
        let ids = try await self.registry.withFiles { files in
            try SyncedComparison.shareIDs(in: root, files, environment)
        }
        guard let id = ids[name] else { return nil }
        // A copy of a share's folder has the marker too, until the agent empties it.
        guard self.folder.includesShares, !id.isEmpty, ids.values.count(where: { $0 == id }) == 1
        else { throw self.notSynced("'\(name)' is a share that isn't synced, or has a copy") }
        return id
    }

    /// Returns the item that has the path on the server now.
    private func find(_ drives: DriveClient) async throws -> FileDocument? {
        let top = try await self.top()
        let inner = String(repairing: self.path.utf8.dropFirst(top.localPath.utf8.count))
        do throws(FileClientError) {
            var id = top.name
            if !top.isKnownByID {
                let remote = try await RemoteFolder.open(
                    top.name, createsMissing: false, client: self.client)
                id = remote.id(remote.number)
            }
            guard let item = try await drives.find(id + inner), !item.isDeleted else { return nil }
            return item
        } catch {
            if case .noSuchDrive = error { return nil }
            if case .refused(let refusal, _) = error, [400, 404, 409].contains(refusal.status) {
                return nil
            }
            throw error
        }
    }

    // MARK: Checking it

    private func verifiedItem(_ drives: DriveClient) async throws -> FileDocument {
        guard self.isServed else {
            let server = self.folder.edges.first ?? ""
            throw CommandError.usage(
                "\(TransferText.printable(self.folder.path)) is synced with another server; run "
                    + "holdfast login \(server) first")
        }
        let top = try await self.top()
        // Nothing can have taken the place of a folder that is known by its ID.
        let isCertain = top.isKnownByID && top.localPath == self.path
        let isIdle = try await isCertain ? true : self.waitForAgent()
        guard let item = try await self.find(drives) else {
            throw CommandError(
                TransferText.printable(
                    "\(self.text) isn't on the server, or you can't access it there; see holdfast "
                        + "sync status"), status: ExitStatus.notFound)
        }
        if isCertain { return item }
        let comparison = SyncedComparison(
            folder: self.folder, topPath: top.localPath, client: self.client,
            registry: self.registry, isAgentIdle: isIdle && top.isKnownByID)
        guard try await comparison.matches(item, at: self.path) else {
            throw self.notSynced("it differs from /\(item.path) on the server; sync it first")
        }
        return item
    }

    /// Waits until a running agent has synced the path, and returns whether it has nothing else to
    /// do either. The state of a path doesn't cover an unsent move of a folder above it.
    private func waitForAgent() async throws -> Bool {
        let environment = self.registry.environment
        let (control, deadline) = (
            SyncControl(self.folder, self.registry), environment.now + Self.syncTimeout
        )
        while true {
            let request = SyncControl.Request.state(self.folder.relativePath(self.path))
            guard let report = try await control.send(request, timeout: Self.agentTimeout),
                let file = report.reply?.file
            else { return false }
            switch file.state {
            case .upToDate, .conflict: return report.state == .upToDate
            case .unknown, .missing: return false
            case .ignored: throw self.notSynced("it is ignored")
            case .excluded: throw self.notSynced("it is excluded")
            case .notSynced: throw self.notSynced(file.reason ?? "see holdfast sync status")
            case .syncing:
                guard environment.now < deadline else {
                    throw self.notSynced("it is still being synced; try again later")
                }
            }
            try await environment.loops[0].sleep(for: Self.pollInterval)
        }
    }

    private func notSynced(_ reason: String) -> CommandError {
        .failed(TransferText.printable("\(self.text) isn't synced: \(reason)"))
    }
}

extension Invocation {
    /// Returns the item that the first operand names, in a synced folder or on the server.
    ///
    /// - Parameter isReadOnly: See `SyncedOperand.file`.
    func syncedOrRemoteFile(isReadOnly: Bool) async throws -> (FileDocument, DriveClient) {
        let (client, drives) = try await ClientCommand.signedIn(
            self.options, self.environment, for: self.command)
        let synced = try await SyncedOperand.file(
            named: self.operands[0], isReadOnly: isReadOnly, client, self.environment)
        if let synced { return (synced, drives) }
        let file = try await drives.file(named: self.operands[0])
        return (file, drives)
    }
}
