import IORuntime
import Primitives

/// An object's size and modification time. Few programs change a file while preserving both, which
/// is why rsync(1) compares nothing else by default.
struct SizeAndTime: Hashable, Sendable {
    private let sizeBytes: UInt64
    private let modified: Timestamp

    /// Returns `nil` unless the file was modified in an earlier second than it was stored.
    /// Otherwise a second write could have the same time (git calls such a file "racily clean").
    /// This excludes all objects that were uploaded without a time.
    init?(sizeBytes: UInt64, modified: Timestamp?, stored: Timestamp?) {
        guard let modified, let stored, modified.seconds < stored.seconds else { return nil }
        self.sizeBytes = sizeBytes
        self.modified = modified
    }

    func matches(_ upload: PlannedUpload) -> Bool {
        upload.modified.map { self.matches(sizeBytes: upload.sizeBytes, modified: $0) } ?? false
    }

    func matches(_ status: FileStatus?) -> Bool {
        guard let status, !status.isDirectory else { return false }
        return self.matches(sizeBytes: status.sizeBytes, modified: status.modified)
    }

    /// Compares at a precision of seconds if the stamp has no fraction, as from WebDAV clients.
    private func matches(sizeBytes: UInt64, modified: Timestamp) -> Bool {
        guard sizeBytes == self.sizeBytes else { return false }
        return self.modified.milliseconds.isMultiple(of: 1_000)
            ? modified.seconds == self.modified.seconds : modified == self.modified
    }
}
