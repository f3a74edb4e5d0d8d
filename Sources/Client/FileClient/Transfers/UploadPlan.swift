import APIDocuments
import Primitives

/// One file or symbolic link to upload.
@Memberwise package struct PlannedUpload: Hashable, Sendable {
    package let path: String
    package let key: String
    /// The size when the plan was made.
    package let sizeBytes: UInt64
    /// The modification time when the plan was made, if known.
    package private(set) var modified: Timestamp?
    /// A file's permissions when the plan was made, if known.
    package private(set) var flags: FileFlags?
    /// A symbolic link's target, which a drive stores as its content.
    package private(set) var linkTarget: [UInt8]?

    /// Returns whether a drive's file is the same, or `nil` if only its content can tell.
    ///
    /// A link is compared by its target. A regular file differs if the drive has a link there, or
    /// if its flags are known and differ.
    func isSame(as file: FileDocument) -> Bool? {
        if let target = self.linkTarget {
            return file.isLink
                && file.contentHash == Hex.encode(BlockHashes(bytes: target).contentHash)
        }
        return file.isLink || file.flags != self.flags ?? file.flags ? false : nil
    }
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
    /// The keys of all owner-only folders that were found, which end in a slash.
    private var privateKeys: [String] = []

    package init(to destination: RemotePath, isSingleFile: Bool) {
        self.destination = destination
        self.isSingleFile = isSingleFile
    }

    /// Adds a file given as a source, which keeps its name below the destination. If it is the only
    /// source and the destination doesn't end in `/`, the destination is its key.
    ///
    /// - Throws: `Refusal` if the resulting key is unusable.
    package mutating func add(
        file path: String, sizeBytes: UInt64, modified: Timestamp? = nil, flags: FileFlags? = nil
    ) throws(Refusal) {
        let takesKey =
            self.isSingleFile && !self.destination.isBucket && !self.destination.isFolder
        let key =
            takesKey
            ? self.destination.key : self.destination.folderPrefix + Self.lastComponent(of: path)
        try self.add(
            PlannedUpload(
                path: path, key: key, sizeBytes: sizeBytes, modified: modified, flags: flags))
    }

    /// Adds a file from a source folder. The folder's own name is not part of the key.
    ///
    /// - Parameter relative: The file's path within the folder.
    /// - Throws: `Refusal` if the resulting key is unusable.
    package mutating func add(
        fileInFolder relative: String, path: String, sizeBytes: UInt64, modified: Timestamp? = nil,
        flags: FileFlags? = nil, linkTarget: [UInt8]? = nil
    ) throws(Refusal) {
        try self.add(
            PlannedUpload(
                path: path, key: self.destination.folderPrefix + relative, sizeBytes: sizeBytes,
                modified: modified, flags: flags, linkTarget: linkTarget))
    }

    /// - Parameter relative: The path within the source folder, with a trailing slash.
    mutating func add(folder relative: String) {
        self.folders.append(self.destination.folderPrefix + relative)
    }

    /// - Parameter relative: The path within the source folder, with a trailing slash.
    mutating func add(privateFolder relative: String) {
        self.privateKeys.append(self.destination.folderPrefix + relative)
    }

    /// The keys of the owner-only folders, without those of which nothing is uploaded.
    var privateFolders: [String] {
        guard !self.privateKeys.isEmpty else { return [] }
        let keys = self.folders + self.uploads.map(\.key)
        let used = Set(keys.lazy.flatMap(PartialDownload.folders(of:)).map { Array($0.utf8) })
        return self.privateKeys.filter { used.contains(Array($0.utf8.dropLast())) }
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
