import Primitives

/// Maps the keys of an object, and of the folder with its name, to their destinations.
@Memberwise package struct CopyPlan: Equatable, Sendable {
    @Label("from") package let source: RemotePath
    @Label("to") package let destination: RemotePath

    /// Whether the destination is inside the source folder.
    package var isIntoItself: Bool {
        let bytes = { (path: RemotePath) in
            path.home == .bucket ? Array(path.folderPrefix.utf8) : FoldedName.of(path.folderPrefix)
        }
        return self.source.bucket == self.destination.bucket
            && bytes(self.destination).starts(with: bytes(self.source))
    }

    /// The plan with both paths over S3, if it is between a bucket and the user's own drive.
    var throughOneAPI: CopyPlan {
        guard self.source.home != self.destination.home, let source = self.source.overS3,
            let destination = self.destination.overS3
        else { return self }
        return CopyPlan(from: source, to: destination)
    }

    /// Returns the destination of a key, or `nil` if the key is not part of the source.
    ///
    /// The source object keeps its last component if the destination is a bucket or ends in `/`,
    /// and otherwise takes the destination's key. Objects in the folder keep their relative paths.
    package func place(of key: String) -> RemotePath? {
        if key.utf8.elementsEqual(self.source.key.utf8), !self.source.isFolder {
            guard self.destination.isBucket || self.destination.isFolder else {
                return self.destination
            }
            let name = UploadPlan.lastComponent(of: key)
            return self.destination.with(key: self.destination.folderPrefix + name)
        }
        let folder = self.source.folderPrefix.utf8
        guard key.utf8.starts(with: folder) else { return nil }
        let rest = String(Substring(key.utf8.dropFirst(folder.count)))
        return self.destination.with(key: self.destination.folderPrefix + rest)
    }

    /// Returns the path that filters see: the object's own name, or its path within the folder.
    package static func filteredName(of key: String, below path: RemotePath) -> String {
        let folder = path.folderPrefix.utf8
        if key.utf8.starts(with: folder) {
            return String(Substring(key.utf8.dropFirst(folder.count)))
        }
        return key.utf8.split(separator: .slash).last.map { String(Substring($0)) } ?? key
    }
}
