import Foundation
import Testing

/// Checks that no file of Catalog names a type that a higher area declares.
///
/// The areas are folders of one module, so the compiler can't check this. The test reads names
/// only: it misses a type that is inferred, and a member that a higher area adds in an extension.
struct CatalogAreaTests {
    private static let folder = "Sources/Core/Catalog"
    /// The folders of Catalog, from the bottom up.
    private static let areas = [
        "Kernel", "System", "Store", "Accounts", "Drives", "Derived", "Registry",
    ]
    private static let keywords = ["class", "struct", "enum", "actor", "protocol", "typealias"]

    /// The arrows that still point up: a file, and types that it names. This list may only shrink.
    /// Instead of adding to it, move the type down or the code that needs it up.
    private static let exceptions = """
        AdoptSlots: BackupHold HolderRule IndexBuild
        BatchQuery: SearchQuery
        Catalog: RowSchema
        CatalogCommand: CommandAudit
        CatalogView+Slots: Restore
        CatalogView: AccessKey ChunkKey ChunkRow Coverage DriveView GroupTable IndexBuild Manifest
        CatalogView: NodeRecord SearchCache SearchQuery ThumbnailRow URLKey UsersView
        Command: CommandTable VerifiedCredential
        CommandProposer: CommandTable
        CommandResult: CommandTable ReserveQuota
        ImportRows: ChunkRow
        KeyFormat: ChunkQueue EmailAddress UserNotification
        OpenEntry: AuditQueue AuthorizeDeletions BackupHold Chunks CopyObject DriveTree FenceWriter
        OpenEntry: GlobalIndex ItemCommand Manifests Notifications Objects Quotas RepairLedger
        OpenEntry: RowSchema Secrets SystemRows URLRevocations Uploads
        Query: QueryTable
        Rows: AccessKey BucketSettings CrossOriginRule ObjectAttributes ObjectChecksum
        Rows: URLRevocationState Versioning
        SlotSection: RowSchema
        Slots: IndexBuild
        Table: GlobalEntry RepairCount StoredSecret
        Tables: ACMEState BackupHold BackupStatus Coverage Enrollment GroupTable IndexBuild
        Tables: IndexNotice IndexRow MasterKeys NodeRecord RepairLedger Restore StoredSecret URLKey
        Tables: VersionTable
        Bootstrap: AccessKey MasterKeys URLKey
        ChangeConfig: AccountPolicy SecretOutcome VerifiedCredential
        ClusterConfig: AccountPolicy
        ClusterTables: MasterKeys
        ConfigSection+ACME: EmailAddress
        ConfigSection+Webhooks: EventTarget
        SetACMEState: SecretOutcome
        AccessRequest: Membership
        CatalogView+Secrets: RowSchema
        CatalogView+Uploads: ClaimKind FileUpload
        ChangeObject: AuditEntry
        ChargeBucket: Drive DriveUsage Item
        ConfigureBucket: AuditEntry QueuedAudit
        CreateAccessKey: VerifiedCredential
        CreateBucket: AuditEntry QueuedAudit
        Credentials: User
        DeleteOwnAccessKey: VerifiedCredential
        DeleteVersion: AuditEntry
        Manifests: AnnouncedChunks
        MasterKeys: WebhookID
        ObjectAttributes: ItemQuota
        ObjectQuery: ScanStatus
        OpenUpload: ItemQuota
        PutPart: AnnouncedChunks FileUpload ItemQuota
        Quotas: ScopedCommand
        TransferBucket: VerifiedCredential
        Upload: ItemQuota
        CreateTeam: DriveTree
        CreateUser: DriveTree
        QueuedMail: UserNotification
        RemoveUser: ClaimBasis ShareNotice
        ReviewIdentity: AuditAction AuditEntry QueuedAudit UserNotification
        Tables+Users: DriveJob Favorites Inbox MountTable Share UserNotification
        Drive: DerivedKind DerivedState
        FileCensus: ItemType
        Tables+Drives: DerivedKind DerivedRow ThumbnailRow
        WorkKind: Coverage Derivation StoreDerived StoreThumbnail
        """

    private func height(of path: String) throws -> Int {
        let area = String(path.split(separator: "/")[3])
        return try #require(Self.areas.firstIndex(of: area), "\(path) is in no area")
    }

    /// Returns the words of a line, without comments, plain strings and members after a dot.
    private func names(in line: String) -> [String] {
        let code = line.replacingOccurrences(
            of: #"//.*|"[^"\\]*"|\.\.\."#, with: " ", options: .regularExpression)
        let words = code.split { !($0.isLetter || $0.isNumber || "_.".contains($0)) }
        return words.map { word in String(word.prefix { $0 != "." }) }
    }

    /// Returns each arrow that points up, as "File: Type".
    private func upwardArrows() throws -> Set<String> {
        let modifiers = #"^ *((public|package|private|fileprivate|final|indirect|@\S+) )*"#
        let pattern = modifiers + "(\(Self.keywords.joined(separator: "|"))) [A-Z]"
        var heights: [String: Int] = [:]
        // A nested type hides a top-level type of the same name.
        var ownTypes: [String: Set<String>] = [:]
        for match in try SourceTree.search(pattern, in: [Self.folder], named: "*.swift") {
            let words = self.names(in: match.text).drop { !Self.keywords.contains($0) }
            guard let type = words.dropFirst().first else { continue }
            ownTypes[match.path, default: []].insert(type)
            if !match.text.hasPrefix(" ") { heights[type] = try self.height(of: match.path) }
        }
        #expect(heights.count > 500)

        var arrows: Set<String> = []
        for file in try SourceTree.files(under: Self.folder) {
            let height = try self.height(of: file.path)
            let name = URL(filePath: file.path).deletingPathExtension().lastPathComponent
            let used = Set(file.lines.flatMap { self.names(in: $0) })
            for type in used.subtracting(ownTypes[file.path] ?? []) {
                if let other = heights[type], other > height { arrows.insert("\(name): \(type)") }
            }
        }
        return arrows
    }

    @Test func `arrows between the areas of Catalog point down`() throws {
        var listed: Set<String> = []
        for line in Self.exceptions.split(separator: "\n") {
            let words = line.split(separator: " ")
            for type in words.dropFirst() { listed.insert("\(words[0]) \(type)") }
        }
        let found = try self.upwardArrows()
        let added = found.subtracting(listed).sorted()
        let removed = listed.subtracting(found).sorted()
        #expect(added.isEmpty, "These files name a type of a higher area: \(added)")
        #expect(removed.isEmpty, "Delete these from the exceptions: \(removed)")
    }
}
