import IORuntime
import Synchronization

/// Ends a transfer of many files for a reason that all of them share.
final class TransferStop: Sendable {
    private let state = Mutex<FileClientError?>(nil)

    var error: FileClientError? { self.state.withLock { $0 } }

    /// Only the first reason is kept.
    func end(with error: FileClientError) { self.state.withLock { $0 = $0 ?? error } }
}

extension FileClientError {
    /// Whether other files would fail for the same reason.
    var befallsAll: Bool {
        switch self {
        case .noEdgeAnswered, .noSecurity, .cancelled, .sessionEnded, .file(.full): true
        case .refused(let refusal, _):
            [
                "InvalidAccessKeyId", "SignatureDoesNotMatch", "RequestTimeTooSkewed",
                "NoSuchBucket", "quota-exceeded",
            ].contains(refusal.code)
        case .file, .notUploadable, .noSuchFile, .noUploadPlace, .changedWhileSent,
            .storedDifferently, .corrupted, .noDownloadPlace, .blockedByEntry, .nothingThere,
            .noSuchVersion, .nothingKept, .notDeleted, .keepsNoVersions, .noSuchDrive, .notInTrash,
            .changedWhileRead, .sameName, .uncheckable, .differs, .busy, .copyOntoItself,
            .copyIntoItself,
            .keyTooLong, .streamTooLong, .unreadableInput, .isFolder, .malformedAnswer,
            .answerTooLarge, .unsendable:
            false
        }
    }
}
