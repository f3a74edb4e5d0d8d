/// The files of a repository: in a directory, or under an S3 prefix. Paths are relative, and use
/// slashes. Calls throw `BackupError.storage` if the device or the endpoint fails.
package protocol RepositoryStorage: Sendable {
    /// The directory or URL, for messages.
    var location: String { get }

    /// Returns the sorted names of the files and directories in a directory, or none if it doesn't
    /// exist. The root is `""`.
    func list(_ directory: String) async throws(BackupError) -> [String]

    /// Reads a range of a file. The result is short only at the end of the file.
    ///
    /// - Throws: `BackupError.notFound` if there is no such file.
    func read(_ path: String, _ range: Range<Int>) async throws(BackupError) -> [UInt8]

    /// Creates or replaces a file, atomically and durably.
    func write(_ path: String, _ bytes: [UInt8]) async throws(BackupError)

    /// Removes a file durably. It succeeds if there is none.
    func remove(_ path: String) async throws(BackupError)
}
