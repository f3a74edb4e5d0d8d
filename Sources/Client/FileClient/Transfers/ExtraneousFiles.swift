import IORuntime
import Primitives

/// Moves the local files that a bucket doesn't have to another directory.
///
/// Merges both listings in byte order, so memory holds only one page of keys and one folder's names
/// per level.
struct ExtraneousFiles {
    let client: FileClient
    let bucket: RemotePath
    let directory: String
    /// The target directory, on the same file system. Moved files keep their relative paths.
    let aside: String

    private var page: ArraySlice<RemoteObject> = []
    private var token: String?
    private var isListed = false
    /// The temporary files of interrupted downloads, which the next download may resume.
    private(set) var partialFiles: [String] = []

    init(_ client: FileClient, of bucket: RemotePath, in directory: String, aside: String) {
        self.client = client
        self.bucket = bucket
        self.directory = directory
        self.aside = aside
    }

    private struct Entry: Sendable {
        /// The name, with a trailing slash for a folder so that it sorts like its contents.
        let name: String
        var isFolder: Bool { self.name.utf8.last == .slash }
    }

    mutating func moveAside() async throws(FileClientError) { try await self.visit("") }

    /// - Parameter folder: The path relative to the directory, with a trailing slash.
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

    /// Returns the first key at or after `path`. Successive calls must pass ascending paths.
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
        return try await self.client.environment.onDisk { () throws(FileError) in
            var entries: [Entry] = []
            for name in try files.list("\(directory)/\(folder)") {
                switch try files.kind("\(directory)/\(folder)\(name)") {
                // The entry was removed, or its name is not valid UTF-8.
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
        try await self.client.environment.onDisk { () throws(FileError) in
            try files.makeDirectory(PartialDownload.parent(of: to))
            try files.rename(from, to: to)
        }
    }
}
