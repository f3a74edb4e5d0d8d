import IORuntime
import Primitives

/// Moves what a directory has and a bucket lacks to another directory.
///
/// Reads both in the byte order of their paths, so memory holds one page of the listing, and the names of one folder
/// for each level.
struct FormerFiles {
    let client: FileClient
    let bucket: RemotePath
    let directory: String
    /// On the same file system. What is moved keeps its path there.
    let aside: String

    private var page: ArraySlice<ListedObject> = []
    private var token: String?
    private var isListed = false
    /// Temporary files of interrupted downloads. The next download may continue with them.
    private(set) var partialFiles: [String] = []

    init(_ client: FileClient, of bucket: RemotePath, in directory: String, aside: String) {
        self.client = client
        self.bucket = bucket
        self.directory = directory
        self.aside = aside
    }

    private struct Entry: Sendable {
        /// With a slash behind the name of a folder, which orders it as everything in it.
        let name: String
        var isFolder: Bool { self.name.utf8.last == .slash }
    }

    mutating func moveAside() async throws(FileClientError) { try await self.visit("") }

    /// - Parameter folder: its path in the directory, with a slash at its end.
    private mutating func visit(_ folder: String) async throws(FileClientError) {
        for entry in try await self.entries(of: folder) {
            let path = folder + entry.name
            let key = try await self.firstKey(from: path)
            if entry.isFolder, let key, key.utf8.starts(with: path.utf8) {
                try await self.visit(path)
            } else if !entry.isFolder, let key, key.utf8.elementsEqual(path.utf8) {
                continue
            } else if PartialFiles.isName(entry.name) {
                self.partialFiles.append("\(self.directory)/\(path)")
            } else {
                try await self.move(String(path.withoutTrailingSlash))
            }
        }
    }

    /// The first key of the bucket that is not before `path`. Later calls must name later paths.
    private mutating func firstKey(from path: String) async throws(FileClientError) -> String? {
        while true {
            while let next = self.page.first {
                if !next.key.utf8.lexicographicallyPrecedes(path.utf8) { return next.key }
                self.page.removeFirst()
            }
            guard !self.isListed else { return nil }
            let listing = try await self.client.objects.list(self.bucket, after: self.token)
            self.page = listing.objects[...]
            self.token = listing.next
            self.isListed = listing.next == nil
        }
    }

    private func entries(of folder: String) async throws(FileClientError) -> [Entry] {
        let (files, directory) = (self.client.environment.files, self.directory)
        return try await self.blocking { () throws(FileError) in
            var entries: [Entry] = []
            for name in try files.list("\(directory)/\(folder)") {
                switch try files.kind("\(directory)/\(folder)\(name)") {
                // It is gone, or its name is not UTF-8.
                case nil: break
                case .directory: entries.append(Entry(name: name + "/"))
                case .file, .symbolicLink, .special: entries.append(Entry(name: name))
                }
            }
            return entries.sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
        }
    }

    private func move(_ path: String) async throws(FileClientError) {
        let files = self.client.environment.files
        let (from, to) = ("\(self.directory)/\(path)", "\(self.aside)/\(path)")
        try await self.blocking { () throws(FileError) in
            try files.makeDirectory(PartialDownload.parent(of: to))
            try files.rename(from, to: to)
        }
    }

    private func blocking<Value: Sendable>(
        _ work: @escaping @Sendable () throws(FileError) -> Value
    ) async throws(FileClientError) -> Value {
        do throws(FileError) {
            return try await self.client.environment.blocking(.disk, throwing: work)
        } catch { throw .file(error) }
    }
}
