import FileClient
import IORuntime
import SyncPlan

extension ItemError {
    static let unsupportedName = ItemError(
        code: "unsupported-name",
        message: "this disk can't store names with any of \(DiskFeatures.reserved); rename it")

    static func awaitsSpace(missingBytes: UInt64, reservedBytes: UInt64) -> ItemError {
        ItemError(
            code: Self.diskFull.code,
            message:
                "it is waiting for \(TransferText.size(missingBytes)) more space on the local "
                + "disk, of which sync leaves \(TransferText.size(reservedBytes)) free; "
                + "holdfast sync trash empty may free some")
    }

    init(_ error: FileError) {
        switch error {
        case .notFound: self = .changed
        case .exists: self = .blocked
        case .full: self = .diskFull
        case .system(_, _, errno: 13): self = .permissionDenied  // EACCES
        case .system: self.init(code: "local-error", message: "\(error)")
        }
    }

    init(_ refusal: EdgeRefusal) {
        guard !refusal.code.isEmpty else {
            let error = ItemError(
                code: "proxy-error", message: "a proxy answered with HTTP \(refusal.status)")
            self = refusal.status == 413 ? .tooLarge : error
            return
        }
        // The change feed explains a failed condition or a missing item.
        let isTransient =
            [404, 409, 412].contains(refusal.status)
            || (refusal.status >= 500 && refusal.status != 507)
        self.init(code: refusal.code, message: refusal.message, isTransient: isTransient)
    }

    /// Converts whatever the work on one item throws.
    init(converting error: any Error) {
        switch error {
        case let error as ItemError: self = error
        case let error as FileError: self.init(error)
        case let refusal as EdgeRefusal: self.init(refusal)
        case FileClientError.file(let error): self.init(error)
        case FileClientError.refused(let refusal, _): self.init(refusal)
        case FileClientError.changedWhileSent: self = .changed
        default: self.init(code: "transfer-failed", message: "\(error)", isTransient: true)
        }
    }
}

/// Runs file operations for one item.
func onItem<Value>(_ work: () throws -> Value) throws(ItemError) -> Value {
    do { return try work() } catch { throw ItemError(converting: error) }
}
