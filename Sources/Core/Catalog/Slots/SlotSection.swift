import OrderedStorage
import Primitives
import Wire

/// Identifies a `SlotRowKind` in commands and rows.
package struct SlotSection: RawRepresentable, Hashable, Comparable, CaseIterable, WireMessage {
    /// All kinds in order of their section numbers, which start at 1 and have no gaps.
    private static let kinds: [any SlotRowKind.Type] = [
        BucketRows.self,
        AccessKeyRows.self,
        ChunkRows.self,
        ManifestReferenceRows.self,
        UploadRows.self,
        UploadProgressRows.self,
        UploadListingRows.self,
        CompletedUploadRows.self,
        UnreferencedManifestRows.self,
        FingerprintRows.self,
        HeadRows.self,
        ManifestRows.self,
        RevokedLinkRows.self,
        VersionRows.self,
        NullVersionRows.self,
        BucketSettingRows.self,
        DriveRows.self,
        ItemRows.self,
        ItemLocationRows.self,
        ItemTombstoneRows.self,
        FileVersionRows.self,
        UserRows.self,
        UserSessionRows.self,
        GrantRows.self,
        ShareNoticeRows.self,
        ShareRows.self,
        DriveLinkRows.self,
        VersionExpiryRows.self,
        AuditRows.self,
        TwoFactorRows.self,
        TeamRows.self,
        FileUploadRows.self,
        DriveJobRows.self,
        MountRows.self,
        ThumbnailRows.self,
        BucketUsageRows.self,
        BucketChargeRows.self,
        LoginApprovalRows.self,
        UploadReceiptRows.self,
        LockRows.self,
        FenceRows.self,
        FavoriteRows.self,
        NotificationRows.self,
        InboxRows.self,
        EmailClaimRows.self,
        AccountPolicyRows.self,
        HistoryIDRows.self,
        ChangeTimeRows.self,
    ]

    package let rawValue: UInt8

    /// Returns `nil` if this release has no such kind.
    package init?(rawValue: UInt8) {
        guard (1...Self.kinds.count).contains(Int(rawValue)) else { return nil }
        self.rawValue = rawValue
    }

    init(of kind: any SlotRowKind.Type) { self.rawValue = kind.section }

    package static let first = SlotSection(of: BucketRows.self)
    package static let allCases = kinds.enumerated().map { place, kind in
        invariant(Int(kind.section) == place + 1, "section \(kind.section) is listed out of order")
        return SlotSection(of: kind)
    }

    var kind: any SlotRowKind.Type { Self.kinds[Int(self.rawValue) - 1] }

    package var family: Family { self.kind.family }
    var isIndexed: Bool { self.kind.isIndexed }
    package var next: SlotSection? { SlotSection(rawValue: self.rawValue + 1) }
    package static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }

    /// Returns the key range of this section's rows in the given slots.
    package func keys(of slots: SlotRange) -> KeyRange {
        KeyRange(
            start: self.prefix(of: slots.first),
            end: KeyRange.successor(ofPrefix: self.prefix(of: slots.last)))
    }

    /// The number of key bytes that precede the slot.
    var prefixBytes: Int { self.kind.firstByte == nil ? 0 : 1 }

    private func prefix(of slot: Slot) -> [UInt8] {
        var writer = KeyWriter()
        if let first = self.kind.firstByte { writer.write(first.rawValue) }
        writer.write(slot.rawValue)
        return writer.key
    }

    /// Returns a row's index entries, including its entry in the expiry queue.
    func indexEntries(of key: [UInt8], _ value: [UInt8]) throws(FormatError) -> IndexEntries {
        var indexes = try self.kind.indexEntries(of: key, value)
        if let span = try self.kind.expiry(of: value) {
            let row = SlotRowName(section: self, key: key)
            indexes.keys.append(CatalogKeys.expiry(row, at: span.end))
            if let stamp = span.stamp { indexes.keys.append(CatalogKeys.stamp(of: row, stamp)) }
        }
        return indexes
    }

}

/// Identifies a slot row by section and key.
@Wire @Memberwise package struct SlotRowName: WireMessage, Hashable, Comparable {
    package let section: SlotSection
    @Limit(CatalogLimits.rowKeyBytes) package let key: [UInt8]

    /// Returns `nil` for an index entry, or a row of the group itself.
    package init?(key: [UInt8], in family: Family) {
        let found = Self.sections.first { $0.family == family && $0.keys.contains(key) }
        guard let found else { return nil }
        self.init(section: found.section, key: key)
    }

    private static let sections = SlotSection.allCases.map {
        (section: $0, family: $0.family, keys: $0.keys(of: .all))
    }

    package static func < (a: Self, b: Self) -> Bool {
        a.section == b.section ? KeyOrder.precedes(a.key, b.key) : a.section < b.section
    }

    func belongs(to slots: SlotRange) -> Bool { self.section.keys(of: slots).contains(self.key) }
}

extension WriteBatch {
    /// Returns the rows in `slots` that the batch writes or deletes, in order.
    ///
    /// Range deletions are ignored. They are used only for sessions, and for slots that the group
    /// doesn't own.
    package func slotRows(of slots: SlotRange) -> [SlotRowName] {
        let ranges = SlotSection.allCases.map { ($0, $0.family, $0.keys(of: slots)) }
        return self.changes.compactMap { change in
            let (family, key): (Family, [UInt8])
            switch change {
            case .put(let changed, let name, _), .delete(let changed, let name):
                (family, key) = (changed, name)
            case .deleteRange: return nil
            }
            return ranges.first { $0.1 == family && $0.2.contains(key) }.map {
                SlotRowName(section: $0.0, key: key)
            }
        }
    }
}
