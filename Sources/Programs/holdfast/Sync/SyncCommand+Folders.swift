import FileClient
import IORuntime
import Primitives
import Settings
import SyncAgent

// Finding, adding and configuring the folders that the arguments name.
extension SyncCommand {
    static let noFolders = "no folders are synced; add one with holdfast sync FOLDER PATH"

    /// Returns the folder that contains the operand, or all folders if there is none.
    func selectedFolders() async throws -> [SyncedFolder] {
        let folders = try await self.registry.folders()
        guard let operand = self.operands.first else { return folders }
        let path = await self.registry.resolve(operand)
        guard let folder = folders.first(where: { $0.contains(path) }) else {
            throw CommandError.usage("\(path) is not in a synced folder; see holdfast sync list")
        }
        return [folder]
    }

    /// Returns the folder that contains the operand, which is optional if only one is synced.
    func selectedFolder() async throws -> SyncedFolder {
        let folders = try await self.selectedFolders()
        guard let folder = folders.first else { throw CommandError.usage(Self.noFolders) }
        guard folders.count == 1 else {
            throw CommandError.usage(
                "missing argument FOLDER: several are synced; see holdfast sync list")
        }
        return folder
    }

    /// Returns the folder that `FOLDER [PATH]` names, after adding it if it is new and saving
    /// the settings from the command line.
    func setUp(mayBeRunning: Bool) async throws -> SyncedFolder {
        let path = await self.registry.resolve(self.operands[0])
        let folders = try await self.registry.folders()
        let known = folders.first { $0.path == path }
        if known == nil { try await self.rejectMistypedCommand(at: path) }
        let remote = try await self.remotePath(of: known)
        guard var folder = known ?? remote.map({ SyncedFolder(path: path, remotePath: $0) }) else {
            throw CommandError.usage(
                "'\(self.operands[0])' is neither a command nor a synced folder; the commands are "
                    + Self.verbs.names.joined(separator: ", ")
                    + ", and a new folder needs a PATH, such as . for your whole drive")
        }
        guard remote ?? folder.remotePath == folder.remotePath else {
            throw CommandError.usage(
                "\(path) is synced with \(folder.remotePath); run holdfast sync remove on it first")
        }
        if !mayBeRunning, try await SyncControl(folder, self.registry).send(.status) != nil {
            throw CommandError.alreadySyncing(folder)
        }
        folder = try await self.applyingSettings(to: folder)
        let hasSession = known == nil ? false : try await self.registry.session(of: folder) != nil
        if remote != nil || !hasSession, let login = try await self.login(isOptional: hasSession) {
            defer { login.client.close() }
            if known == nil { try await self.create(folder, besides: folders, login.client) }
            // A session is never sent to a server other than the one that issued it.
            if !hasSession || !folder.isServed(by: login.client) {
                guard remote != nil || folder.isServed(by: login.client) else { return folder }
                try await self.registry.createSession(
                    for: folder, with: login.client, ca: login.ca, self.options)
            }
            folder.edges = login.client.options.edges.map(\.description)
        }
        if known == nil {
            try await self.registry.add(folder)
        } else if folder != known {
            try await self.update(folder) { [folder] current in
                // The settings may have changed while the server was asked.
                current = current == known ? folder : try await self.applyingSettings(to: current)
                current.edges = folder.edges
            }
        }
        return folder
    }

    /// Returns a client with the session of `holdfast login`, and its file of CA certificates.
    private func login(isOptional: Bool) async throws -> (client: FileClient, ca: String?)? {
        let (options, environment) = (self.options, self.registry.environment)
        let client: FileClient
        do {
            client = try await ClientCommand.signedIn(options, environment, for: "sync").client
        } catch let error as CommandError where isOptional && error.exitStatus == ExitStatus.usage {
            return nil
        }
        let ca = try await environment.blocking(.disk) {
            try ClientSettings.sources(
                options, variables: ProgramEnvironment.variables, files: environment.files
            ).find("ca")?.value
        }
        return (client, ca)
    }

    /// Keeps `sync puase photos` from creating and syncing a folder called `puase`.
    private func rejectMistypedCommand(at path: String) async throws {
        let (word, verbs) = (self.options.operands[0], Self.verbs.names)
        guard !verbs.contains(word), Suggestion.nearest(to: word, among: verbs) != nil else {
            return
        }
        let local = try await self.registry.withFiles { try $0.status(path) }
        if local == nil { throw CommandError.unknownCommand(word, of: "sync", verbs) }
    }

    /// Resolves the operand PATH, if there is one. The saved path needs no connection.
    private func remotePath(of known: SyncedFolder?) async throws -> String? {
        guard let text = self.operands.dropFirst().first else { return nil }
        if let known {
            let user = try await self.registry.session(of: known)?.user ?? ""
            let names = text.splitBytes(separator: "/").filter { $0 != "." }.map(String.init)
            let spellings = [names] + (text.hasBytePrefix("/") ? [] : [[user] + names])
            if spellings.contains(where: { $0.joined(separator: "/") == known.remotePath }) {
                return known.remotePath
            }
        }
        // The folder's own session sees nothing but the folder.
        let client = try await ClientCommand.signedIn(
            self.options, self.registry.environment, for: "sync"
        ).client
        defer { client.close() }
        if text.splitBytes(separator: "/").first?.containsByte("(") == true {
            // It may start with the name of a mount, such as "Plans (ada)".
            do {
                _ = try await RemoteFolder.open(text, createsMissing: false, client: client)
                return String(text.withoutTrailingSlash)
            } catch {
                // Without such a drive, it is a folder in the user's own.
                guard case FileClientError.noSuchDrive = error else { throw error }
            }
        }
        return try await ClientCommand.path(text, client).withoutTrailingSlash.description
    }

    /// Creates both sides of a new folder if they are missing. This happens only once: later, a
    /// missing side is an unmounted disk or a deleted folder.
    private func create(
        _ folder: SyncedFolder, besides others: [SyncedFolder], _ client: FileClient
    ) async throws {
        for other in others where other.contains(folder.path) || folder.contains(other.path) {
            throw CommandError.usage("\(folder.path) overlaps the synced folder \(other.path)")
        }
        // Syncing these paths would upload this device's session tokens to the drive.
        let session = ClientSettings.sessionFile(ProgramEnvironment.variables)
        for own in [session, self.registry.root].compactMap(\.self)
        where folder.contains(await self.registry.resolve(own)) {
            throw CommandError.usage("cannot sync \(folder.path): it contains this device's \(own)")
        }
        let local = try await self.registry.withFiles { try $0.status(folder.path) }
        guard local?.isDirectory != false else {
            throw CommandError.usage("\(folder.path) is not a folder")
        }
        let path = folder.remotePath
        do throws(FileClientError) {
            _ = try await RemoteFolder.open(path, createsMissing: false, client: client)
        } catch {
            guard error.isNotFound else { throw error }
            _ = try await RemoteFolder.open(path, createsMissing: true, client: client)
            if !self.options.flag("quiet") { ErrorLine.note("created \(path) on the server") }
        }
        if local == nil {
            // The folder's own mode isn't synced, so on another device it may be private.
            try await self.registry.withFiles { try $0.makeDirectoryDurably(folder.path) }
            do { try await self.withTree(at: folder.path) { try $0.makePrivate([]) } } catch {
                // FAT has no modes.
                ErrorLine.note("other users of this machine may be able to read it: \(error)")
            }
        }
        try await self.registry.withFiles { try $0.makeDirectoryDurably(folder.statePath) }
    }

    func applyingSettings(to saved: SyncedFolder) async throws -> SyncedFolder {
        var folder = saved
        if let word = self.options.value("shares") {
            guard word == "on" || word == "off" else {
                throw CommandError.usage("invalid --shares '\(word)': expected on or off")
            }
            folder.includesShares = word == "on"
        }
        for (name, path) in self.options.repeated {
            let before = folder
            try folder.setExcluded(name == "exclude", path)
            var isRemovedShare = false
            if name == "include", saved.includesShares,
                let last = path.splitBytes(separator: "/").last
            {
                isRemovedShare = try await self.withTree(at: saved.path) {
                    try ShareFolders($0).include(String(last))
                }
            }
            if path.containsByte("*") {
                ErrorLine.note("--\(name) takes a path; patterns belong in .holdfastignore")
            } else if name == "include", folder == before, !isRemovedShare {
                ErrorLine.note("'\(path)' wasn't excluded; see holdfast sync status")
            }
        }
        for (name, limit) in [
            ("upload-limit", \SyncedFolder.maxUploadBytesPerSecond),
            ("download-limit", \.maxDownloadBytesPerSecond),
        ] where self.options.isGiven(name) {
            folder[keyPath: limit] = try SettingSources(options: self.options)
                .rate(name, atLeast: FileClientOptions.minBandwidthLimit)
        }
        if folder.includesShares != saved.includesShares { try await self.fitSession(to: folder) }
        return folder
    }

    /// Replaces a folder's session if it has another reach than the folder needs. Widening it needs
    /// the user's own sign-in. Without one, narrowing is left to the next `holdfast login`.
    private func fitSession(to folder: SyncedFolder) async throws {
        guard let session = try await self.registry.session(of: folder), let reach = session.reach,
            reach != session.reach(for: folder),
            let login = try await self.login(isOptional: reach != .folder)
        else { return }
        defer { login.client.close() }
        guard folder.isServed(by: login.client) else {
            throw CommandError.usage("run holdfast login \(folder.edges.first ?? "") first")
        }
        try await self.registry.createSession(
            for: folder, with: login.client, ca: login.ca, self.options, keepsOld: reach != .folder)
    }

    /// Changes a folder's settings, and waits until its process, if any, has applied them.
    ///
    /// - Returns: Whether there is such a process.
    @discardableResult
    func update(_ folder: SyncedFolder, _ change: (inout SyncedFolder) async throws -> Void)
        async throws -> Bool
    {
        try await self.registry.update(folder, change)
        return try await SyncControl(folder, self.registry).send(.reload) != nil
    }
}
