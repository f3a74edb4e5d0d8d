package import OrderedStorage
package import Primitives
internal import Wire

/// Aborts an upload. The sweep releases its parts later, a few at a time.
package struct AbortUpload: Command {
    package static let rules = CommandRules(
        tag: 20, scope: .dataGroups, proposer: .anyNode, mayRepeat: true)

    package let upload: UploadName
    /// If a part came after this time, the command is refused with `.uploadActive`. So the sweep
    /// doesn't abort an upload that has become active again since the sweep read it.
    package let untouchedSince: Timestamp?

    package init(upload: UploadName, untouchedSince: Timestamp? = nil) {
        self.upload = upload
        self.untouchedSince = untouchedSince
    }

    package enum Outcome: UInt8, CommandOutcome {
        case uploadAborted = 45
        /// The upload never existed, or has already ended.
        case noSuchUpload = 41
        /// A part came after `untouchedSince`. Nothing changed.
        case uploadActive = 46
    }

    package var slot: Slot? { self.upload.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let progress = try entry.view.progress(of: self.upload) else { return .noSuchUpload }
        if let time = self.untouchedSince, progress.touched > time { return .uploadActive }
        try entry.uploads.end(self.upload)
        return .uploadAborted
    }
}

extension AbortUpload: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.upload)
        writer.writeOptional(self.untouchedSince) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            upload: try UploadName(from: &reader),
            untouchedSince: try reader.readOptional { (reader) throws(FormatError) in
                try reader.readTimestamp()
            })
    }
}
