import FileClient
import IORuntime
import Primitives
import Settings
import SyncAgent

/// A synced folder's own session, which can't manage sessions, the account or the cluster.
struct SyncSession: Codable, Sendable {
    let user: String?
    /// The token, or `nil` if the configured session has a scope already, and is used instead.
    let token: String?
    /// The file with the CA certificates.
    let ca: String?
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
    func createSession(
        for folder: SyncedFolder, with client: FileClient, ca: String?
    ) async throws {
        let user = try await client.drives?.names().first
        if let old = try await self.session(of: folder)?.user, old != user {
            throw CommandError.failed("\(folder.path): \(SyncError.otherUser(old))")
        }
        let label = "sync of \(TransferText.printable(folder.path))".prefix(
            bytes: Self.maxLabelBytes)
        let token = try await client.drives?.createFileSession(label: label)
        let session = SyncSession(user: user, token: token, ca: ca.map(InitCommand.absolute))
        try await self.withFiles { files in
            try files.makeDirectoryDurably(self.directory(of: folder))
            let root = try self.environment.openFolder(self.root)
            defer { root.close() }
            try root.makePrivate(Array(folder.id.utf8))
            try files.replace(
                self.sessionFile(of: folder), with: Array(JSONLine.text(session).utf8))
        }
    }

    /// Replaces the revoked sessions of the folders on the server to which `login` has signed in.
    func renewSessions(with login: FileClient, ca: String?, _ options: ParsedOptions) async throws {
        for folder in try await self.folders() where folder.isServed(by: login) {
            do {
                if try await self.session(of: folder)?.token != nil {
                    let old = try await self.client(for: folder, options)
                    defer { old.close() }
                    do {
                        // This request only tests the token. If it succeeds, the folder keeps its
                        // session. After any error, it gets a new one.
                        _ = try await old.drives?.names()
                        continue
                    } catch {}
                }
                try await self.createSession(for: folder, with: login, ca: ca)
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
