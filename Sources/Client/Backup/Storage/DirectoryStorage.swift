import IORuntime
import Primitives

/// Keeps a repository's files in a directory.
package struct DirectoryStorage: RepositoryStorage {
    package let location: String
    private let environment: any Environment

    package init(_ directory: String, environment: any Environment) {
        self.location = directory
        self.environment = environment
    }

    package func entries(in directory: String) async throws(BackupError) -> [RepositoryEntry] {
        try await self.use(directory) { (files, path) throws(FileError) -> [RepositoryEntry] in
            guard try files.status(path)?.isDirectory == true else { return [] }
            return try files.list(path).map { name throws(FileError) in
                RepositoryEntry(
                    name: name, sizeBytes: try files.status("\(path)/\(name)")?.sizeBytes ?? 0)
            }
        }
    }

    package func freeBytes() async throws(BackupError) -> UInt64? {
        let space = try await self.use("") { files, path throws(FileError) in try files.space(path)
        }
        // Some network file systems report no size.
        return space.totalBytes == 0 ? nil : space.freeBytes
    }

    package func read(_ path: String, _ range: Range<Int>) async throws(BackupError) -> [UInt8] {
        try await self.use(path) { files, path throws(FileError) in
            let file = try files.open(path, .read)
            defer { file.close() }
            let present = range.clamped(to: 0..<Int(try file.sizeBytes()))
            return try file.read(present.count, at: UInt64(present.lowerBound))
        }
    }

    package func write(_ path: String, _ bytes: [UInt8]) async throws(BackupError) {
        try await self.use(path) { files, path throws(FileError) in
            try files.makeDirectoryDurably(Self.parent(of: path))
            try files.replace(path, with: bytes)
        }
    }

    package func remove(_ path: String) async throws(BackupError) {
        try await self.use(path) { files, path throws(FileError) in
            guard try files.status(path) != nil else { return }
            try files.remove(path)
            try files.syncDirectory(Self.parent(of: path))
        }
    }

    private static func parent(of path: String) -> String {
        path.lastByteIndex(of: "/").map { String(path[..<$0]) } ?? "."
    }

    private func use<Value: Sendable>(
        _ relative: String,
        _ work: @escaping @Sendable (any FileSystem, String) throws(FileError) -> Value
    ) async throws(BackupError) -> Value {
        let files = self.environment.files
        let path = relative.isEmpty ? self.location : "\(self.location)/\(relative)"
        do throws(FileError) {
            // A network file system may hang, which must not block a node's chunks.
            return try await self.environment.blocking(.cache) { () throws(FileError) in
                try work(files, path)
            }
        } catch {
            if case .notFound = error { throw .notFound(path: path) }
            if case .full = error { throw .full("\(error)") }
            throw .storage("\(error)")
        }
    }
}
