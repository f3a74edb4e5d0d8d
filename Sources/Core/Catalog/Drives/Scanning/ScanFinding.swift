import OrderedStorage
import Primitives
import Wire

/// Content that is blocked until an administrator releases it.
@Wire public struct ScanFinding: WireMessage, Equatable {
    public let id: FindingID
    /// One of the files that have, or had, the content.
    public let item: ItemNumber
    public let verdict: ScanVerdict
    public let isFromStranger: Bool
    public let sizeBytes: UInt64

    /// The place in the order of all findings of its kind.
    public var position: [UInt8] {
        // The first field, infected or not, is dropped below, so its value doesn't matter.
        let key = Tables.findings[0, self.id.drive, self.id.content]
        return Array(key.bytes.dropFirst(Tables.findings.prefix(0).prefix.count))
    }
}

/// Names one verdict on some content, so that a release can't cover a later one unseen.
@Wire public struct FindingID: WireMessage, Equatable {
    public let drive: BucketName
    let content: ManifestID
    public let time: Timestamp?
}

/// Returns one page of the findings in this Raft group.
@Wire public struct FindingsQuery: Query {
    public static let rules = QueryRules(tag: 29, mayAnswerFromMemory: false)

    /// Whether to list infected content, or else what is blocked because it wasn't scanned.
    public let isInfected: Bool
    /// The `ScanFinding.position` of the previous page's end, which is valid in every group.
    public let after: KeySuffix?
    @Limit(CatalogLimits.listPage) public let limit: Int

    public func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<GroupPage<ScanFinding, KeySuffix>> {
        let rows = Tables.findings.prefix(self.isInfected ? 1 : 0)
        let page: Page<ScanFinding, KeySuffix> = try PageBudget(max(1, self.limit), in: view).page(
            at: rows, after: self.after?.bytes
        ) { (index) throws(StoreError) in
            let (_, drive, content) = try index.fields()
            guard try view.owns(drive.slot), let row = try view.get(Tables.scans[drive, content]),
                let policy = try view.drive(drive).scanPolicy(), !row.mayRead(under: policy)
            else { return nil }
            return ScanFinding(
                id: FindingID(drive: drive, content: content, time: row.time), item: row.item,
                verdict: row.verdict, isFromStranger: row.isFromStranger, sizeBytes: row.sizeBytes)
        }
        return .found(GroupPage(page, of: try view.ownedSlots()))
    }
}

/// Returns the status of content that a visitor has stored, unless the drive isn't scanned. It
/// checks no permission: a sender may not see the file, and the edge asks only about their upload.
@Wire public struct VerdictQuery: Query {
    public static let rules = QueryRules(tag: 166, mayAnswerFromMemory: false)

    @Label("on") public let content: ManifestID
    @Label("in") public let drive: BucketName

    public var slot: Slot? { self.drive.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<ScanStatus> {
        guard let policy = try view.drive(self.drive).scanPolicy(),
            let row = try view.get(Tables.scans[self.drive, self.content])
        else { return .absent }
        return .found(ScanStatus(row.verdict, mayRead: row.mayRead(under: policy)))
    }
}

/// Lets everybody who has access read infected or unscanned content, and records that in its
/// drive's audit log.
@Wire public struct ReleaseFinding: ScopedCommand, DelegatedCommand {
    public static let rules = CommandRules(
        tag: 36, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let id: FindingID
    @Label("by") @Convertible public let subject: Subject

    public enum Outcome: UInt8, CommandOutcome {
        case findingReleased = 144
        case noSuchFinding = 145
    }

    public var slot: Slot? { self.id.drive.slot }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome { .noSuchFinding }

    public func isAllowed(to proof: VerifiedCredential) -> Bool {
        proof.isAdministrator && proof.isUser(self.subject.user.owner)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.id.drive),
            let old = try entry.view.get(Tables.scans[self.id.drive, self.id.content])
        else { return .noSuchFinding }
        if case .released = old.verdict { return .findingReleased }
        guard old.time == self.id.time,
            let reason = old.verdict.signature ?? old.verdict.reason?.name
        else { return .noSuchFinding }
        var row = old
        row.verdict = .released(signature: old.verdict.signature ?? "")
        try tree.scans.replace(old, with: row, of: self.id.content)
        let item = try tree.view.item(row.item)
        try entry.audit(
            .released, by: self.subject, item: item?.number,
            name: item?.name.description ?? tree.name.text, in: tree.name,
            details: [.reason: reason])
        return .findingReleased
    }
}
