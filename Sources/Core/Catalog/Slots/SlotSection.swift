package import OrderedStorage
internal import Primitives

/// The number of a kind of slot rows, in commands and rows: see `SlotRowKind`.
package struct SlotSection: RawRepresentable, Hashable, Comparable, CaseIterable, Sendable {
    /// All kinds, in the order of their numbers, which begin with 1 and have no gaps.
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
        ItemPlaceRows.self,
        TombstoneRows.self,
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
    ]

    package let rawValue: UInt8

    /// Nil if this release has no such kind.
    package init?(rawValue: UInt8) {
        guard (1...Self.kinds.count).contains(Int(rawValue)) else { return nil }
        self.rawValue = rawValue
    }

    init(of kind: any SlotRowKind.Type) { self.rawValue = kind.section }

    package static let first = SlotSection(of: BucketRows.self)
    package static let allCases = kinds.enumerated().map { place, kind in
        invariant(Int(kind.section) == place + 1, "\(kind) has the number of its place")
        return SlotSection(of: kind)
    }

    private var kind: any SlotRowKind.Type { Self.kinds[Int(self.rawValue) - 1] }

    package var family: Family { self.kind.family }
    var leavesTraces: Bool { self.kind.leavesTraces }
    package var next: SlotSection? { SlotSection(rawValue: self.rawValue + 1) }
    package static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }

    /// The keys of the section's rows for consecutive slots.
    package func keys(of slots: SlotRange) -> KeyRange {
        KeyRange(
            start: self.prefix(of: slots.first),
            end: KeyRange.successor(ofPrefix: self.prefix(of: slots.last)))
    }

    /// The number of bytes before the slot in the keys.
    var prefixBytes: Int { self.kind.firstByte == nil ? 0 : 1 }

    private func prefix(of slot: Slot) -> [UInt8] {
        var writer = KeyWriter()
        if let first = self.kind.firstByte { writer.write(first.rawValue) }
        writer.write(slot.rawValue)
        return writer.key
    }

    /// The traces of a row, including its place in the queue of rows that expire.
    func traces(of key: [UInt8], _ value: [UInt8]) throws(FormatError) -> SlotRowTraces {
        var traces = try self.kind.traces(of: key, value)
        if let end = try self.kind.end(of: value) {
            traces.index.append(CatalogKeys.ending(SlotRowName(section: self, key: key), at: end))
        }
        return traces
    }

    /// See `SlotRowKind.end`.
    func end(of value: [UInt8]) throws(FormatError) -> Timestamp? { try self.kind.end(of: value) }

    var isEndedByDuty: Bool { self.kind.isEndedByDuty }

    /// See `SlotRowKind.finish`.
    func finish(
        _ key: [UInt8], _ value: [UInt8], in entry: OpenEntry
    ) throws(StoreError) { try self.kind.finish(key, value, in: entry) }
}

/// A row of a slot, without its value.
package struct SlotRowName: Hashable, Comparable, Sendable {
    package let section: SlotSection
    package let key: [UInt8]

    package init(section: SlotSection, key: [UInt8]) {
        self.section = section
        self.key = key
    }

    package static func < (a: Self, b: Self) -> Bool {
        a.section == b.section ? KeyOrder.precedes(a.key, b.key) : a.section < b.section
    }

    /// Whether it is a row of one of these slots.
    func isOf(_ slots: SlotRange) -> Bool { self.section.keys(of: slots).contains(self.key) }
}

extension WriteBatch {
    /// The rows of slots that the batch writes or deletes, in its order.
    ///
    /// Deleted ranges are left out. Only sessions, and rows of slots that the group doesn't own,
    /// are deleted as ranges.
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
