import Formats
import IORuntime
import Primitives
import Settings
import SyncAgent

/// The list of synced folders, in `$XDG_STATE_HOME/holdfast/sync`.
///
/// It is outside the folders, so that an unmounted one is still known. Each has a directory with
/// its settings, session and last report, and the lock and control socket of its process.
struct SyncRegistry: Sendable {
    let environment: RealEnvironment
    let root: String

    private static let settingsFile = "/folder.json"
    private static let reportFile = "/report.json"
    private static let settingsLockTimeout = Duration.seconds(30)

    init(_ environment: RealEnvironment) throws {
        guard let state = ClientSettings.stateDirectory(ProgramEnvironment.variables) else {
            throw CommandError.failed("cannot find the list of synced folders: HOME is not set")
        }
        self.environment = environment
        self.root = state + "/sync"
    }

    func directory(of folder: SyncedFolder) -> String { self.root + "/" + folder.id }

    /// Returns all folders, sorted by path.
    func folders() async throws -> [SyncedFolder] {
        let names = try await self.withFiles { files in
            try files.status(self.root) == nil ? [] : files.list(self.root)
        }
        var folders: [SyncedFolder] = []
        for name in names {
            let path = self.root + "/" + name + Self.settingsFile
            if let folder = try await self.read(SyncedFolder.self, path) { folders.append(folder) }
        }
        return folders.sorted { $0.path < $1.path }
    }

    /// Returns a folder's current settings, or `nil` if it has been removed.
    func current(_ folder: SyncedFolder) async throws -> SyncedFolder? {
        try await self.read(SyncedFolder.self, self.directory(of: folder) + Self.settingsFile)
    }

    func add(_ folder: SyncedFolder) async throws {
        let directory = self.directory(of: folder)
        try await self.withFiles { try $0.makeDirectoryDurably(directory) }
        try await self.write(folder, directory + Self.settingsFile)
    }

    /// Changes a folder's current settings, while neither its agent nor another command can.
    func update(_ folder: SyncedFolder, _ change: (inout SyncedFolder) async throws -> Void)
        async throws
    {
        let lock = try await self.lockSettings(of: folder)
        defer { lock.close() }
        guard var current = try await self.current(folder) else {
            throw CommandError.failed("\(folder.path) is no longer synced")
        }
        try await change(&current)
        try await self.write(current, self.directory(of: folder) + Self.settingsFile)
    }

    /// Takes a folder off the list. Its process exits when it next reads the settings.
    func removeSettings(of folder: SyncedFolder) async throws {
        let lock = try await self.lockSettings(of: folder)
        defer { lock.close() }
        try await self.withFiles { files in
            try files.remove(self.directory(of: folder) + Self.settingsFile)
        }
    }

    /// Returns what the folder's agent reported when it last stopped, unless that is damaged.
    func lastReport(of folder: SyncedFolder) async throws -> SyncReport? {
        let path = self.directory(of: folder) + Self.reportFile
        do { return try await self.read(SyncReport.self, path) } catch is CommandError {
            return nil
        }
    }

    func save(_ report: SyncReport, of folder: SyncedFolder) async throws {
        try await self.write(report, self.directory(of: folder) + Self.reportFile)
    }

    /// Replaces excluded paths, given by old path, in a folder's saved settings. Blocks.
    ///
    /// - Throws: `EAGAIN` if a command keeps them locked. The agent then finds the move again.
    func moveExclusions(_ moves: [String: String], of folder: SyncedFolder) throws(FileError) {
        let (files, path) = (self.environment.files, self.directory(of: folder) + Self.settingsFile)
        guard let lock = try self.waitForSettings(of: folder) else {
            throw .system(call: "flock", path: path, errno: 11)
        }
        defer { lock.close() }
        guard var saved = JSONValue(try files.contents(of: path))?.decode(as: SyncedFolder.self)
        else { return }
        saved.excludedPaths = Set(saved.excludedPaths.map { moves[$0] ?? $0 }).sorted()
        try files.replace(path, with: Array(JSONLine.text(saved).utf8))
    }

    /// Takes the right to sync a folder, until the returned file is closed or the process exits.
    func lock(_ folder: SyncedFolder) async throws -> any File {
        let file = try await self.withFiles { _ in try self.tryLock("lock", of: folder) }
        guard let file else { throw CommandError.alreadySyncing(folder) }
        return file
    }

    private func lockSettings(of folder: SyncedFolder) async throws -> any File {
        let file = try await self.withFiles { _ in try self.waitForSettings(of: folder) }
        if let file { return file }
        throw CommandError.failed("another process is changing the settings of \(folder.path)")
    }

    /// Returns the lock on a folder's settings, or `nil` after `settingsLockTimeout`. Blocks.
    private func waitForSettings(of folder: SyncedFolder) throws(FileError) -> (any File)? {
        let deadline = self.environment.now + Self.settingsLockTimeout
        while self.environment.now < deadline {
            if let file = try self.tryLock("settings.lock", of: folder) { return file }
            self.environment.blockThread(milliseconds: 20)
        }
        return nil
    }

    /// Returns the locked file, or `nil` if it is locked already. Blocks.
    private func tryLock(_ name: String, of folder: SyncedFolder) throws(FileError) -> (any File)? {
        let path = self.directory(of: folder) + "/" + name
        let file = try self.environment.files.open(path, .openOrCreate)
        if try file.tryLock() { return file }
        file.close()
        return nil
    }

    /// Returns an absolute path without symbolic links. The end of the path needn't exist.
    func resolve(_ path: String) async -> String {
        await self.environment.blocking(.disk) {
            let names = InitCommand.absolute(path).splitBytes(separator: "/")
            for count in (0...names.count).reversed() {
                let start = "/" + names.prefix(count).joined(separator: "/")
                guard let real = ProgramEnvironment.realPath(start) else { continue }
                let all = real.splitBytes(separator: "/") + names.dropFirst(count)
                return "/" + all.filter { $0 != "." }.joined(separator: "/")
            }
            return path
        }
    }

    /// Runs blocking file operations.
    func withFiles<Value: Sendable>(
        _ work: @escaping @Sendable (any FileSystem) throws -> Value
    ) async throws -> Value {
        try await self.environment.withFiles(work)
    }

    func write(_ value: some Encodable, _ path: String) async throws {
        let bytes = Array(JSONLine.text(value).utf8)
        try await self.withFiles { try $0.replace(path, with: bytes) }
    }

    func read<Value: Decodable>(_ type: Value.Type, _ path: String) async throws -> Value? {
        let bytes = try await self.withFiles { files in
            try files.status(path) == nil ? nil : files.contents(of: path)
        }
        guard let bytes else { return nil }
        guard let value = JSONValue(bytes)?.decode(as: type) else {
            throw CommandError.failed("\(path) is damaged; delete it and run the command again")
        }
        return value
    }
}

extension CommandError {
    static func alreadySyncing(_ folder: SyncedFolder) -> Self {
        .failed("another process is already syncing \(folder.path); see holdfast sync status")
    }
}
