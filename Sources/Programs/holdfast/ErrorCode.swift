import Backup
import ChunkStore
import ClusterClient
import FileClient
import Node

/// Why a command failed, for scripts. The raw values must not change.
enum ErrorCode: String, Sendable {
    case alreadyExists = "already-exists"
    case alreadyAbsent = "already-absent"
    case usage
    case notFound = "not-found"
    case denied
    case refused
    case busy
    case unavailable
    /// The command stopped waiting, and the work continues.
    case inProgress = "in-progress"
    case failed

    /// Whether `--if-needed` turns the error into success.
    var isAlreadyDone: Bool { self == .alreadyExists || self == .alreadyAbsent }

    static func of(status: Int32) -> ErrorCode {
        let codes: [Int32: ErrorCode] = [
            ExitStatus.usage: .usage, ExitStatus.notFound: .notFound, ExitStatus.denied: .denied,
            ExitStatus.unavailable: .unavailable,
        ]
        return codes[status] ?? .failed
    }

    /// Returns the code of an error whose exit status says only that the command failed.
    static func of(_ error: any Error) -> ErrorCode {
        if let error = error as? OperatorError {
            if case .cluster = error { return .unavailable }
            if case .notFound = error { return .notFound }
            if case .noSuchNode = error { return .notFound }
            if case .refused = error { return .refused }
            if case .busy = error { return .busy }
        }
        if let error = error as? BackupError {
            if case .cluster = error { return .unavailable }
            if case .noBackup = error { return .notFound }
            if case .noRepository = error { return .notFound }
            if case .restoreRefused = error { return .refused }
            if case .busy = error { return .busy }
        }
        if let error = error as? FileClientError, case .refused = error { return .refused }
        if error is DiskList.Refusal || error is MasterKeyFilesError { return .refused }
        return error is ClusterError ? .unavailable : .failed
    }
}
