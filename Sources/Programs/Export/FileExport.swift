// Export writes the current files of all drives and buckets to a directory, without a running
// cluster. Start with `ExportOrigin`, which runs a `FileExport`. That reads an `ExportSource`:
// `StoppedNodes`, whose logs `ReplayedGroup` replays, or `BackupSource`. `FileWalk` lists the
// files, `FileDecryptor` decrypts them, and `ExportTarget` places them. Damage is reported and
// skipped, and only an error of the target or an unreachable source ends an export.

import Backup
import Catalog
import ChunkProtocol
import Cryptography
import IORuntime
import OrderedStorage
import Primitives

/// The rows and chunks of a cluster.
protocol ExportSource: Sendable {
    /// The state of each group that was found.
    var groups: [GroupID: any OrderedReader] { get }
    /// Whether a missing group is an error.
    var expectsAllGroups: Bool { get }

    /// Returns one copy or fragment of a chunk. It may be corrupt or incomplete.
    ///
    /// - Parameter number: Which copy to read, counting from 0.
    /// - Returns: `nil` if there are no more copies.
    func copy(_ number: Int, of chunk: ChunkReference) async throws -> StoredCopy?
}

/// What an export reports while it runs. Paths are relative to the target.
package enum ExportEvent: Equatable, Sendable {
    /// Progress in reading the source, before any file is written.
    case reading(String)
    /// The last entry in a group's state. Later changes to its drives and buckets are missing.
    case reached(GroupID, LogIndex, Timestamp)
    case wrote(bytes: Int)
    case exported
    /// A file is complete, but its name can't be used in the target.
    case renamed(String, to: String)
    /// Something couldn't be read, so files may be missing or out of date.
    case unreadable(String, reason: String)
}

/// An error that ends an export.
package enum ExportError: Error, Equatable, Sendable, CustomStringConvertible {
    case notEmpty(directory: String)
    case noNode(directory: String)
    case inUse(directory: String)
    case differentClusters(String, String)
    case unknownFormat(directory: String)
    case noMetadata
    case notSetAside(name: String, found: [String])
    case noSpace(neededBytes: UInt64, freeBytes: UInt64)
    /// The temporary store in the target has failed.
    case scratch(StoreError)

    package var description: String {
        switch self {
        case .notEmpty(let directory): "\(directory) is not empty; export into a new directory"
        case .noNode(let directory):
            "\(directory) is not a node's data directory: it contains neither meta nor chunks"
        case .inUse(let directory): "\(directory) is in use; stop the node first"
        case .differentClusters(let first, let second):
            "\(first) and \(second) belong to different clusters"
        case .unknownFormat(let directory): DirectoryFormat.refusal(of: directory)
        case .noMetadata:
            "none of these directories has metadata; add that of a meta node, or use a backup"
        case .notSetAside(let name, let found):
            "these directories have no replica \(name) that was set aside; "
                + (found.isEmpty
                    ? "add that of the node that `holdfast status` names"
                    : "they have " + found.joined(separator: ", "))
        case .noSpace(let needed, let free):
            "the files need \(needed / 1_000_000 + 1) MB, but only \(free / 1_000_000) MB are "
                + "free; use a larger disk, or export some drives and buckets with --only"
        case .scratch(let error): "cannot use the temporary store: \(error)"
        }
    }
}

/// One run of `holdfast export`.
package struct FileExport: Sendable {
    package typealias Report = @Sendable (ExportEvent) -> Void

    let source: any ExportSource
    let target: ExportTarget
    let environment: any Environment
    let report: Report
    let masterKeys: MasterKeyRing

    /// The number of files that are listed, and later synced, together.
    private static let filesPerPage = 4096
    /// The number of files written at once. Each needs twice a chunk's size in memory.
    private static let maxConcurrentFiles = 4

    /// Writes the files durably.
    ///
    /// - Parameter names: The drives and buckets to export, or none to export all.
    func run(only names: [String]) async throws {
        let found = await self.environment.blocking(.disk) {
            SurvivingGroups(self.source.groups, report: self.report)
                .buckets(expectingAllGroups: self.source.expectsAllGroups)
        }
        for name in names where !found.contains(where: { $0.bucket.name.text == name }) {
            self.report(.unreadable(name, reason: "no such drive or bucket"))
        }
        let chosen = found.filter { names.isEmpty || names.contains($0.bucket.name.text) }
        var needed: UInt64 = 0
        for (bucket, state) in chosen { needed &+= await self.sizeBytes(of: bucket, in: state) }
        let free = try await self.onTarget { try self.target.freeBytes() }
        if let free, free < needed {
            throw ExportError.noSpace(neededBytes: needed, freeBytes: free)
        }
        for (bucket, state) in chosen { try await self.export(bucket, from: state) }
    }

    /// Adds up the current files. A bucket's usage would include its trash and old versions.
    private func sizeBytes(of bucket: Bucket, in state: any OrderedReader) async -> UInt64 {
        await self.environment.blocking(.disk) { () -> UInt64 in
            var walk = FileWalk(bucket, in: state, report: { _ in })
            var total: UInt64 = 0
            while !walk.isFinished {
                self.report(.reading("the sizes in \(walk.root.text)"))
                for entry in walk.next(limit: Self.filesPerPage) {
                    total &+= entry.file?.head.size ?? 0
                }
            }
            return total
        }
    }

    private func export(_ bucket: Bucket, from state: any OrderedReader) async throws {
        var walk = FileWalk(bucket, in: state, report: self.report)
        let key: SymmetricKey
        do { key = try self.masterKeys.key(of: bucket) } catch {
            let reason = "cannot decrypt its key: \(error)"
            return self.report(.unreadable(walk.root.text, reason: reason))
        }
        let content = FileDecryptor(bucket.name, key: key, in: state, for: self)
        while !walk.isFinished {
            let page: [FileWalk.Entry]
            (page, walk) = await self.environment.blocking(.disk) { [walk] in
                var rest = walk
                let page = rest.next(limit: Self.filesPerPage)
                return (page, rest)
            }
            try await self.export(page, content)
            try await self.onTarget { try self.target.sync() }
        }
    }

    private func export(_ page: [FileWalk.Entry], _ content: FileDecryptor) async throws {
        let failure = await withTaskGroup(of: (any Error)?.self) { group -> (any Error)? in
            for (number, entry) in page.enumerated() {
                if number >= Self.maxConcurrentFiles, let failure = await group.next() ?? nil {
                    return failure
                }
                group.addTask {
                    do { try await self.export(entry, number, content) } catch { return error }
                    return nil
                }
            }
            for await case let failure? in group { return failure }
            return nil
        }
        if let failure { throw failure }
    }

    /// - Parameter number: Distinguishes the temporary files of a page.
    private func export(
        _ entry: FileWalk.Entry, _ number: Int, _ content: FileDecryptor
    ) async throws {
        let (target, path) = (self.target, entry.path)
        guard let stored = entry.file else {
            do {
                try await self.onTarget { try target.createFolders(path) }
            } catch { self.report(.unreadable(path.text, reason: "cannot create it: \(error)")) }
            return
        }
        let draft = try await self.onTarget { try target.draft(number) }
        defer { draft.file.close() }
        let damage = try await content.write(stored.head, to: draft.file)
        let events = try await self.onTarget { () throws -> [ExportEvent] in
            guard let damage else {
                let renamed = try target.place(draft, as: stored, at: path)
                return [.exported] + (renamed.map { [.renamed(path.text, to: $0.text)] } ?? [])
            }
            let kept = try target.keepIncomplete(draft, of: stored, at: path)
            let rest = kept.map { "; the rest is in \($0.text)" } ?? ""
            return [.unreadable(path.text, reason: damage + rest)]
        }
        events.forEach(self.report)
    }

    /// Runs blocking work on the target's files.
    func onTarget<Value: Sendable>(
        _ work: @escaping @Sendable () throws -> Value
    ) async throws -> Value {
        try await self.environment.blocking(.disk, throwing: work)
    }
}

extension [UInt8] {
    /// A path as it is reported.
    var text: String { String(repairing: self) }
}
