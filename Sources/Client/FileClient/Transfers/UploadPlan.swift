import Primitives

/// One file to upload.
@Memberwise package struct PlannedUpload: Hashable, Sendable {
    package let path: String
    package let key: String
    /// The size when the plan was made.
    package let sizeBytes: UInt64
    /// The modification time when the plan was made, if known.
    package private(set) var modified: Timestamp?
}

/// Assigns a key to each file, and rejects duplicate keys.
package struct UploadPlan: Sendable {
    /// The reason why a file has no valid key.
    package enum Refusal: Error, Equatable, Sendable {
        /// Two files would have the same key, and the second would replace the first.
        case sameKey(String, first: String, second: String)
        case keyTooLong(path: String, sizeBytes: Int)
        /// The name is empty or not valid UTF-8.
        case unusableName(path: String)
    }

    let destination: RemotePath
    /// Whether the only source is a single file, so that the destination can be its key.
    private let isSingleFile: Bool
    private var pathsByKeyBytes: [[UInt8]: String] = [:]
    package private(set) var uploads: [PlannedUpload] = []
    package private(set) var totalBytes: UInt64 = 0
    /// The keys of folders, which end in a slash.
    package private(set) var folders: [String] = []

    package init(to destination: RemotePath, isSingleFile: Bool) {
        self.destination = destination
        self.isSingleFile = isSingleFile
    }

    /// Adds a file given as a source, which keeps its name below the destination. If it is the only
    /// source and the destination doesn't end in `/`, the destination is its key.
    ///
    /// - Throws: `Refusal` if the resulting key is unusable.
    package mutating func add(file path: String, sizeBytes: UInt64, modified: Timestamp? = nil)
        throws(Refusal)
    {
        let takesKey =
            self.isSingleFile && !self.destination.isBucket && !self.destination.isFolder
        let key =
            takesKey
            ? self.destination.key : self.destination.folderPrefix + Self.lastComponent(of: path)
        try self.add(PlannedUpload(path: path, key: key, sizeBytes: sizeBytes, modified: modified))
    }

    /// Adds a file from a source folder. The folder's own name is not part of the key.
    ///
    /// - Parameter relative: The file's path within the folder.
    /// - Throws: `Refusal` if the resulting key is unusable.
    package mutating func add(
        fileInFolder relative: String, path: String, sizeBytes: UInt64, modified: Timestamp? = nil
    ) throws(Refusal) {
        let key = self.destination.folderPrefix + relative
        try self.add(PlannedUpload(path: path, key: key, sizeBytes: sizeBytes, modified: modified))
    }

    /// - Parameter relative: The path within the source folder, with a trailing slash.
    mutating func add(folder relative: String) {
        self.folders.append(self.destination.folderPrefix + relative)
    }

    private mutating func add(_ upload: PlannedUpload) throws(Refusal) {
        let (path, key) = (upload.path, upload.key)
        guard !key.isEmpty, key.utf8.last != .slash else { throw .unusableName(path: path) }
        guard key.utf8.count <= RemotePath.keyLimitBytes else {
            throw .keyTooLong(path: path, sizeBytes: key.utf8.count)
        }
        // Compare bytes: `String` equality ignores Unicode normalization, but file systems don't.
        let bytes = Array(key.utf8)
        if let first = self.pathsByKeyBytes[bytes] {
            throw .sameKey(key, first: first, second: path)
        }
        self.pathsByKeyBytes[bytes] = path
        self.uploads.append(upload)
        self.totalBytes += upload.sizeBytes
    }

    /// The pairs of files whose keys collide in a drive, because they differ only in case or
    /// Unicode normalization.
    package var nameConflicts: [(first: PlannedUpload, second: PlannedUpload)] {
        var firsts: [[UInt8]: PlannedUpload] = [:]
        var pairs: [(PlannedUpload, PlannedUpload)] = []
        for upload in self.uploads {
            let name = FoldedName.of(upload.key)
            if let first = firsts[name] {
                pairs.append((first, upload))
            } else {
                firsts[name] = upload
            }
        }
        return pairs
    }

    static func lastComponent(of path: String) -> String {
        path.utf8.split(separator: .slash).last.map { String(Substring($0)) } ?? ""
    }
}
