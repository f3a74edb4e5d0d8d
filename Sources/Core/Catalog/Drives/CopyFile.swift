import OrderedStorage
import Primitives
import Wire

/// Copies a file, or an old version of it, within a drive. The copy shares the source's chunks.
@Wire public struct CopyFile: ItemCommand {
    public static let rules = CommandRules(
        tag: 67, scope: .dataGroups, proposer: .edge, grows: true)

    @Label("_") public let source: ItemPath
    /// The version of the source to copy, or `nil` for the current one.
    public private(set) var version: VersionID?
    /// The destination. An existing file gets the content as a new version.
    @Label("to") public let target: ItemPath
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject
    public private(set) var missingFolders: MissingFolders = .refused
    /// The attributes of the copy, or `nil` to keep the source's.
    public private(set) var attributes: ObjectAttributes?
    /// A condition on the target.
    public private(set) var precondition: ItemPrecondition = .none
    /// The details of the copy, or `nil` to keep the source's. The hashes are always kept.
    public var details: FileDetails?
    public var plannedMove: PlannedMove?

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let entry = tree.entry
        let source = try tree.view.require(self.source, for: self.subject)
        guard !source.item.isFolder else { throw DriveRefusal.wrongKind }
        let file = try tree.view.requireFile(of: source, version: self.version)
        let isWithheld = try tree.view.isWithheld(file)
        // A client that copies instead of uploading expects the content that the hash describes. If
        // the source may differ from its hash, lacks copies, or is withheld by virus scanning, the
        // refusal makes the client upload its own bytes.
        if self.standsInForUpload {
            guard file.hasTrustedHashes, !isWithheld,
                try entry.chunks.mayReuse(file.head, in: self.drive)
            else { throw DriveRefusal.changed }
        }
        let target = try self.destination(in: tree)
        try target.requireSpelling(of: self.target) {
            $0.head.manifest == file.head.manifest
                || file.hasTrustedHashes
                    && $0.has(contentHash: file.details.contentHash, sha256: file.head.sha256)
        }
        try self.plannedMove?.requireKeepsReaders(for: self.subject, in: tree)
        try tree.requireSpace(for: file.head.size, at: target)
        try entry.manifests.retain(file.head.manifest, in: self.drive)
        var head = file.head.copied(as: entry.version, at: entry.now, self.attributes)
        var details = self.details ?? file.details
        details.describeContent(as: file.details)
        if self.attributes == nil {
            head.attributes.removeOutdated(from: file.details, to: details)
        }
        // The virus scan's verdict belongs to the content, so the copy shares it. Until there is
        // one, only `sender` shows that a stranger uploaded the file. A copy without it could be
        // read before the scan.
        if isWithheld { details.sender = file.details.sender }
        // Restoring a version from before the file became owner-only must not clear that flag. With
        // `nil`, `store` takes the flag from the file that is replaced.
        if self.details == nil, details.isOwnerOnly == false { details.isOwnerOnly = nil }
        // A restored version keeps its author. A copy is credited to the user who copies.
        details.author = target.item?.number == source.item.number ? file.details.author : nil
        // Editors that save by copying don't supply details.
        let outcome = try tree.store(
            StoredFile(head: head, details: details), at: target, self.missingFolders,
            by: self.subject, mayBeAtomicSave: self.details == nil)
        if case .itemChanged(let copy) = outcome {
            try entry.notifications.reportDamage(of: copy.item, in: tree)
        }
        return outcome
    }

    /// Whether a sync client has chosen the source by its content hash, to save an upload.
    ///
    /// If that is refused, the client uploads the file. The API has no flag for this case. It is
    /// recognized by having both a version and details, which only sync clients send. They also
    /// send both for a conflict copy, which is recognized by its name. That copy must preserve the
    /// version even if it is damaged or withheld.
    private var standsInForUpload: Bool {
        self.version != nil && self.details != nil
            && self.target.names.last?.description.containsBytes(" (conflict, ") != true
    }

    private func destination(in tree: DriveTree) throws -> FoundPath {
        let target = try tree.view.find(self.target)
        try tree.view.require(.editor, of: self.subject, on: target.items)
        guard self.precondition.holds(for: target.isPresent ? target.item : nil) else {
            throw DriveRefusal.changed
        }
        if let present = target.item {
            if !target.isPresent { throw DriveRefusal.noSuchItem }
            if present.isFolder { throw DriveRefusal.nameTaken }
        } else {
            try target.requireCreatable(createsParents: self.missingFolders != .refused)
        }
        return target
    }
}

extension ObjectHead {
    /// Returns a head for the same content under another version, optionally with new attributes.
    func copied(
        as version: VersionID, at time: Timestamp, _ attributes: ObjectAttributes?
    ) -> ObjectHead {
        ObjectHead(
            version: version, manifest: self.manifest, isInline: self.isInline,
            sealedFor: self.sealedFor, size: self.size, modified: time, etag: self.etag,
            sha256: self.sha256, checksums: self.checksums,
            attributes: attributes ?? self.attributes)
    }
}
