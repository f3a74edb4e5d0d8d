import OrderedStorage
import Primitives
import Wire

/// Aborts an upload. The sweep releases its parts later.
@Wire public struct AbortUpload: Command {
    public static let rules = CommandRules(
        tag: 20, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    public let upload: UploadName
    /// If set, the command is refused with `.uploadActive` if a part arrived after this time. This
    /// keeps the sweep from aborting an upload that has just resumed.
    public private(set) var untouchedSince: Timestamp?

    public enum Outcome: UInt8, CommandOutcome {
        case uploadAborted = 45
        /// The upload doesn't exist, or was already completed or aborted.
        case noSuchUpload = 41
        /// A part arrived after `untouchedSince`. Nothing changed.
        case uploadActive = 46
    }

    public var slot: Slot? { self.upload.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let progress = try entry.view.progress(of: self.upload) else { return .noSuchUpload }
        if let time = self.untouchedSince, progress.touched > time { return .uploadActive }
        let key = try entry.view.upload(self.upload)?.key
        try entry.uploads.abort(self.upload)
        // A lifecycle rule may have queued the key for this upload's sake. The queue's row must not
        // outlive the upload, since no quota covers it.
        if let key, let bucket = try entry.bucket(self.upload.bucket) {
            try ObjectExpiry.schedule(key, in: bucket, entry)
        }
        return .uploadAborted
    }
}
