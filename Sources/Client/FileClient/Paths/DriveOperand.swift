import APIDocuments
import Primitives

/// An existing file or folder that a command's operand names.
package struct DriveOperand: Sendable {
    package let file: FileDocument
    /// The path, in the case in which it is stored and without a trailing slash.
    package let path: RemotePath
    /// The name of a copy, or `nil` for a whole drive or the contents of a folder.
    package let name: String?

    /// Looks up a path in a drive.
    ///
    /// - Parameter text: The path as it was typed.
    /// - Throws: `.noSuchFile`, or `.notAFolder` if a file's path ends in a slash.
    package init(
        _ path: RemotePath, typedAs text: String, _ drives: DriveClient
    ) async throws(FileClientError) {
        try self.init(path, typedAs: text, found: await drives.file(at: path.withoutTrailingSlash))
    }

    /// - Parameter file: What is at the path, or `nil` if nothing is.
    init(
        _ path: RemotePath, typedAs text: String, found file: FileDocument?
    ) throws(FileClientError) {
        let bare = path.withoutTrailingSlash
        guard let file, !file.isDeleted else { throw .noSuchFile(path: text) }
        guard file.isFolder || !path.isFolder else { throw .notAFolder(text) }
        self.file = file
        let stored = file.remotePath
        self.path = stored.bucket == path.bucket ? path.with(key: stored.key) : bare
        let isDrive = path.isBucket && !path.bucket.containsByte(":")
        self.name = isDrive || CopyTarget.name(of: text) == nil ? nil : file.name
    }
}
