import OrderedStorage
import Primitives
import Wire

/// Replaces a file's attributes and modification time, or some of its details, without creating a
/// new version.
@Wire public struct SetFileMetadata: ItemCommand {
    public static let rules = CommandRules(
        tag: 92, scope: .dataGroups, proposer: .edge, grows: true)

    public let drive: BucketName
    public let subject: Subject
    public let path: ItemPath
    public let attributes: ObjectAttributes
    /// See `FileDetails.modifiedNanoseconds`.
    public let modifiedNanoseconds: Int64?
    public let precondition: ItemPrecondition
    /// If set, only the time, flags and encoding that it states change.
    public private(set) var details: FileDetails?
    /// Whether the item may be a folder, if `details` has nothing but `isOwnerOnly`.
    public private(set) var acceptsFolder: Bool = false

    public init(
        _ path: ItemPath, in drive: BucketName, by subject: some SubjectConvertible,
        attributes: ObjectAttributes, modifiedNanoseconds: Int64?,
        precondition: ItemPrecondition = .none
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
        self.attributes = attributes
        self.modifiedNanoseconds = modifiedNanoseconds
        self.precondition = precondition
    }

    public init(
        _ path: ItemPath, in drive: BucketName, by subject: some SubjectConvertible,
        details: FileDetails, precondition: ItemPrecondition = .none, acceptsFolder: Bool = false
    ) {
        self.init(
            path, in: drive, by: subject, attributes: ObjectAttributes(), modifiedNanoseconds: nil,
            precondition: precondition)
        self.details = details
        self.acceptsFolder = acceptsFolder
    }

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let target = try tree.view.require(self.path, for: self.subject, as: .editor)
        guard let file = target.item.file else {
            guard self.acceptsFolder, let isOwnerOnly = self.details?.isOwnerOnly,
                self.details == FileDetails(isOwnerOnly: isOwnerOnly)
            else { throw DriveRefusal.wrongKind }
            return try tree.update("metadata", of: target, if: self.precondition) {
                $0.isOwnerOnly = isOwnerOnly
            }
        }
        var (head, details) = (file.head, file.details)
        if let declared = self.details {
            details.isExecutable = declared.isExecutable ?? details.isExecutable
            details.isOwnerOnly = declared.isOwnerOnly ?? details.isOwnerOnly
            details.encoding = declared.encoding ?? details.encoding
            details.modifiedNanoseconds =
                declared.modifiedNanoseconds ?? details.modifiedNanoseconds
        } else {
            details.modifiedNanoseconds = self.modifiedNanoseconds
            head.attributes = self.attributes
        }
        head.attributes.removeOutdated(from: file.details, to: details)
        return try tree.update("metadata", of: target, if: self.precondition) {
            $0.content = .file(StoredFile(head: head, details: details))
        }
    }
}
