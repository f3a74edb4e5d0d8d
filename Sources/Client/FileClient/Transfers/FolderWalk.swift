import IORuntime
import Primitives

/// Walks local files and folders in name order to build an upload plan.
struct FolderWalk {
    let environment: any Environment
    let filter: PathFilter
    /// Whether to include empty folders in the plan.
    let findsFolders: Bool
    /// See `TransferOptions.keepsFolderNames`.
    let keepsNames: Bool
    let progress: TransferProgress
    let report: @Sendable (TransferEvent) -> Void

    private struct Entry: Sendable {
        let name: String
        /// The kind, or `nil` if the name is not valid UTF-8 and so can't be opened.
        let kind: FileKind?
        let sizeBytes: UInt64
        var modified: Timestamp?
    }

    /// Returns the plan for all sources. Throws if a source is neither a file nor a folder. Such
    /// entries inside a folder are reported and skipped.
    func plan(
        _ sources: [String], to destination: RemotePath
    ) async throws(FileClientError) -> UploadPlan {
        var entries: [Entry] = []
        for source in sources {
            let entry = try await self.environment.onDisk { () throws(FileError) in
                try Self.entry(source, named: source, in: self.environment.files)
            }
            guard let entry, let kind = entry.kind else { throw .noSuchFile(path: source) }
            guard kind == .file || kind == .directory else {
                throw .notUploadable(path: source, kind)
            }
            entries.append(entry)
        }
        var plan = UploadPlan(to: destination, isSingleFile: entries.map(\.kind) == [.file])
        for (source, entry) in zip(sources, entries) {
            if entry.kind == .directory {
                try await self.walk(source, into: &plan)
            } else if self.filter.wants(UploadPlan.lastComponent(of: source)) {
                try Self.planned { () throws(UploadPlan.Refusal) in
                    try plan.add(file: source, sizeBytes: entry.sizeBytes, modified: entry.modified)
                }
            }
        }
        self.progress.found(files: plan.uploads.count, bytes: plan.totalBytes)
        self.progress.foundAll()
        return plan
    }

    private func walk(_ root: String, into plan: inout UploadPlan) async throws(FileClientError) {
        let base = root.utf8.last == .slash ? root : root + "/"
        let prefix = self.keepsNames ? CopyTarget.name(of: root).map { $0 + "/" } ?? "" : ""
        var folders = [""]
        while let folder = folders.popLast() {
            var inner: [String] = []
            let entries = try await self.entries(of: base + folder)
            for entry in entries {
                let relative = folder + entry.name
                switch entry.kind {
                case nil:
                    guard self.filter.wants(relative) else { continue }
                    self.progress.found(files: 1, bytes: 0)
                    self.progress.failed(bytes: 0)
                    self.report(.failed(.invalidUploadKey(.unusableName(path: base + relative))))
                case .directory where self.filter.leavesOut(folder: relative + "/"): break
                case .directory: inner.append(relative + "/")
                case .file where !self.filter.wants(relative): break
                case .file:
                    try Self.planned { () throws(UploadPlan.Refusal) in
                        try plan.add(
                            fileInFolder: prefix + relative, path: base + relative,
                            sizeBytes: entry.sizeBytes, modified: entry.modified)
                    }
                case .symbolicLink?, .special?:
                    guard let kind = entry.kind, self.filter.wants(relative) else { continue }
                    self.progress.skipped()
                    self.report(.skipped(path: base + relative, kind))
                }
            }
            // Other folders are created with their contents.
            if self.findsFolders, entries.isEmpty { plan.add(folder: prefix + folder) }
            folders += inner.reversed()
        }
    }

    private static func planned(
        _ add: () throws(UploadPlan.Refusal) -> Void
    ) throws(FileClientError) {
        do throws(UploadPlan.Refusal) { try add() } catch { throw .invalidUploadKey(error) }
    }

    private func entries(of folder: String) async throws(FileClientError) -> [Entry] {
        let files = self.environment.files
        return try await self.environment.onDisk { () throws(FileError) in
            var entries: [Entry] = []
            for name in try files.list(folder) {
                if let entry = try Self.entry(folder + name, named: name, in: files) {
                    entries.append(entry)
                } else if name.unicodeScalars.contains("\u{FFFD}") {
                    entries.append(Entry(name: name, kind: nil, sizeBytes: 0))
                }
                // Otherwise the entry was removed after the directory was read.
            }
            return entries
        }
    }

    private static func entry(
        _ path: String, named name: String, in files: any FileSystem
    ) throws(FileError) -> Entry? {
        guard let kind = try files.kind(path) else { return nil }
        guard kind == .file else { return Entry(name: name, kind: kind, sizeBytes: 0) }
        guard let status = try files.status(path) else { return nil }
        return Entry(name: name, kind: kind, sizeBytes: status.sizeBytes, modified: status.modified)
    }
}
