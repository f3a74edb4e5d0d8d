import APIDocuments
import FileClient
import IORuntime
import Primitives
import Settings
import SyncAgent

/// A synced folder's own session. It has the editor role, so whoever steals it can neither share
/// files nor manage the account.
struct SyncSession: Codable, Sendable {
    enum Reach: String, Codable, Sendable {
        case folder
        /// The folder syncs shares, or its ID isn't known.
        case allDrives
    }

    /// An ID names the same folder only until the drive is restored.
    struct Folder: Codable, Sendable {
        let id: String
        let restoreGeneration: String
    }

    let user: String?
    /// The token, or `nil` if the configured session has a scope already, and is used instead.
    var token: String?
    /// The file with the CA certificates.
    let ca: String?
    let folder: Folder?
    /// It is `nil` if the session has all of the user's roles, as those of 0.3.0 do.
    var reach: Reach?

    /// Returns the reach that the token of a synced folder needs.
    func reach(for folder: SyncedFolder) -> Reach {
        folder.includesShares || self.folder == nil ? .allDrives : .folder
    }
}

extension SyncRegistry {
    private static let maxLabelBytes = 200

    func session(of folder: SyncedFolder) async throws -> SyncSession? {
        try await self.read(SyncSession.self, self.sessionFile(of: folder))
    }

    /// Returns a client with the folder's session and bandwidth limits.
    func client(
        for folder: SyncedFolder, _ options: ParsedOptions, loop: (any EventLoop)? = nil
    ) async throws -> FileClient {
        var variables = ProgramEnvironment.variables
        if let session = try await self.session(of: folder), let token = session.token {
            (variables["HOLDFAST_TOKEN"], variables["HOLDFAST_KEY"]) = (token, nil)
            let saved: [String: String?] = [
                "HOLDFAST_EDGES": folder.edges.joined(separator: ","), "HOLDFAST_CA": session.ca,
            ]
            variables.merge(saved.compactMapValues { $0 }) { given, _ in given }
        }
        let client = try await ClientCommand.signedIn(
            options, self.environment, for: "sync", loop: loop, variables: variables
        ) {
            $0.maxUploadBytesPerSecond = folder.maxUploadBytesPerSecond
            $0.maxDownloadBytesPerSecond = folder.maxDownloadBytesPerSecond
            // The status shows connection errors.
            $0.onRetry = { _ in }
            $0.onWait = nil
        }.client
        guard folder.isServed(by: client) else {
            throw CommandError.failed(
                "\(folder.path) is synced with another server, \(folder.edges.first ?? ""); if its "
                    + "address has changed, run holdfast sync \(folder.path) \(folder.remotePath)")
        }
        return client
    }

    /// Gives a folder a new session of the user of `client`, who must be the same as before.
    ///
    /// - Parameter keepsOld: Whether the old one stays if `client` can't create sessions.
    func createSession(
        for folder: SyncedFolder, with client: FileClient, ca: String?, _ options: ParsedOptions,
        keepsOld: Bool = false
    ) async throws {
        guard let drives = client.drives else { return }
        let (user, old) = (try await drives.names().first, try await self.session(of: folder))
        if let other = old?.user, other != user {
            throw CommandError.failed("\(folder.path): \(SyncError.otherUser(other))")
        }
        var session = SyncSession(
            user: user, ca: ca.map(InitCommand.absolute),
            folder: try await self.identify(folder, known: old?.folder, client))
        let reach = session.reach(for: folder)
        let scope = Requests.Scope(
            role: "editor", folder: reach == .folder ? session.folder?.id : nil)
        let label = "sync of \(TransferText.printable(folder.path))".prefix(
            bytes: Self.maxLabelBytes)
        session.token = try await drives.createFileSession(label: label, scope: scope)
        if session.token != nil { session.reach = reach } else if keepsOld { return }
        // A session is never sent to a server other than the one that issued it.
        if folder.isServed(by: client) { await self.signOut(folder, options) }
        try await self.save(session, of: folder)

        // Until its upgrade to 0.4 is confirmed, a server tells such a session nothing about
        // shares. It couldn't sync them then, or notice that its own folder's share was revoked.
        let isInOwnDrive = scope.folder?.hasBytePrefix("\(user ?? ""):") == true
        guard session.token != nil, !isInOwnDrive else { return }
        var served = folder
        served.edges = client.options.edges.map(\.description)
        let created = try await self.client(for: served, options)
        defer { created.close() }
        let call = API.listMounts(query: scope.folder.map { [("folder", $0)] } ?? [], about: label)
        do throws(FileClientError) {
            try await created.drives?.send(call)
        } catch {
            guard case .refused(let refusal, _) = error, refusal.code == "forbidden" else {
                throw error
            }
            try await created.drives?.signOut()
            session.token = try await drives.createFileSession(label: label, scope: nil)
            session.reach = nil
            try await self.save(session, of: folder)
        }
    }

    /// Returns the remote folder that the agent syncs, or `nil` if that is uncertain.
    ///
    /// The agent follows its folder when that is renamed. So after the first sync, the path may
    /// name another folder, and only the ID counts.
    private func identify(
        _ folder: SyncedFolder, known: SyncSession.Folder?, _ client: FileClient
    ) async throws -> SyncSession.Folder? {
        let hasState = try await self.withFiles { try folder.hasState($0) }
        guard let name = known?.id ?? (hasState ? nil : folder.remotePath) else { return nil }
        do throws(FileClientError) {
            let remote = try await RemoteFolder.open(name, createsMissing: false, client: client)
            let generation = remote.restoreGeneration
            guard known?.restoreGeneration ?? generation == generation else { return nil }
            return SyncSession.Folder(id: remote.id(remote.number), restoreGeneration: generation)
        } catch {
            guard error.isNotFound else { throw error }
            return nil
        }
    }

    private func save(_ session: SyncSession, of folder: SyncedFolder) async throws {
        try await self.withFiles { files in
            try files.makeDirectoryDurably(self.directory(of: folder))
            let root = try self.environment.openFolder(self.root)
            defer { root.close() }
            try root.makePrivate(Array(folder.id.utf8))
            try files.replace(
                self.sessionFile(of: folder), with: Array(JSONLine.text(session).utf8))
        }
    }

    /// Replaces the sessions of the folders on the server to which `login` has signed in, if they
    /// are revoked or can do more than they need.
    func renewSessions(with login: FileClient, ca: String?, _ options: ParsedOptions) async throws {
        for folder in try await self.folders() where folder.isServed(by: login) {
            do {
                var isValid = false
                if let session = try await self.session(of: folder), session.token != nil {
                    let old = try await self.client(for: folder, options)
                    defer { old.close() }
                    // This request only tests the token. After any error, it is replaced.
                    isValid = (try? await old.drives?.names()) != nil
                    if isValid, session.reach == session.reach(for: folder) { continue }
                }
                try await self.createSession(
                    for: folder, with: login, ca: ca, options, keepsOld: isValid)
                _ = try await SyncControl(folder, self).send(.reload)
            } catch { ErrorLine.note("\(error)") }
        }
    }

    /// Says what `holdfast logout` means for each folder.
    func reportLogout() async throws {
        for folder in try await self.folders() {
            let effect =
                try await self.session(of: folder)?.token == nil
                ? "stops syncing until holdfast login"
                : "stays signed in until holdfast sync remove"
            ErrorLine.note("\(folder.path) \(effect)")
        }
    }

    /// Revokes a folder's session, or says that it can't.
    func signOut(_ folder: SyncedFolder, _ options: ParsedOptions) async {
        do {
            guard try await self.session(of: folder)?.token != nil else { return }
            try await self.client(for: folder, options).drives?.signOut()
        } catch { ErrorLine.note("revoke the folder's session in the web app: \(error)") }
    }

    private func sessionFile(of folder: SyncedFolder) -> String {
        self.directory(of: folder) + "/session.json"
    }
}

extension SyncedFolder {
    func isServed(by client: FileClient) -> Bool {
        client.options.edges.contains { self.edges.contains("\($0)") }
    }
}
