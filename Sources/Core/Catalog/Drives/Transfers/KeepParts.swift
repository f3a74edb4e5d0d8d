import OrderedStorage
import Primitives
import Wire

/// Gives a `FileUpload` parts that consist of chunks of a base, so that no data is sent or read.
///
/// The edge has taken the chunks from the base's manifest. A part that can't be stored is skipped,
/// and the returned upload lists it as missing.
@Wire public struct KeepParts: DriveCommand {
    public static let rules = CommandRules(
        tag: 226, scope: .dataGroups, proposer: .edge, grows: true)

    /// The maximum number of chunks in all parts of one command.
    public static let maxChunks = 256

    /// Parts of `upload`, all of whose chunks are marked as shared.
    @Label("_") @Limit(Self.maxChunks) public let parts: [PutPart]
    @Label("of") public let upload: UploadName
    /// A version of a file, or another unfinished upload of the user with its ID as the version.
    @Label("from") public let base: FileUpload.Base
    @Label("by") @Convertible public let subject: Subject

    public typealias Outcome = OpenFileUpload.Outcome

    private var isWellFormed: Bool {
        var chunkCount = 0
        for part in self.parts {
            guard part.upload == self.upload, case .content(let content) = part.source else {
                return false
            }
            chunkCount += content.manifest.chunks?.count ?? 0
        }
        return chunkCount <= Self.maxChunks
    }

    public var drive: BucketName { self.upload.bucket }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome {
        .driveRefused(reason == .noSuchDrive ? .noSuchUpload : reason)
    }

    public func apply(to tree: DriveTree) throws -> Outcome {
        let entry = tree.entry
        guard let upload = try entry.view.fileUpload(self.upload), upload.user == self.subject.user
        else { throw DriveRefusal.noSuchUpload }
        try self.requireBase(in: tree)
        for part in self.parts
        where !upload.received.contains(part.number) && upload.plan.mode != .openEnded {
            _ = try part.apply(to: entry)
        }
        return .fileUploadOpened(try entry.view.fileUpload(self.upload) ?? upload)
    }

    /// Throws unless the subject may read the base, and it is neither damaged nor withheld.
    private func requireBase(in tree: DriveTree) throws {
        let name = UploadName(bucket: self.drive, id: UploadID(self.base.version))
        var manifest = name.id.manifest
        if let other = try tree.entry.view.fileUpload(name), other.finished == nil {
            guard try tree.view.mayReuseParts(of: other, as: self.subject) else {
                throw DriveRefusal.noSuchItem
            }
        } else {
            let base = try tree.view.require(ItemPath(from: self.base.item), for: self.subject)
            let file = try tree.view.requireFile(of: base, version: self.base.version)
            if file.details.hashState == .damaged { throw DriveRefusal.noSuchItem }
            if try tree.view.isWithheld(file) { throw DriveRefusal.noSuchItem }
            manifest = file.head.manifest
        }
        guard try tree.entry.chunks.mayReuseParts(of: manifest, in: self.drive) else {
            throw DriveRefusal.noSuchItem
        }
    }
}
