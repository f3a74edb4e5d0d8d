import Catalog
import OrderedStorage
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct SlotMoveFormatTests {
    static let range = SlotRange(first: Slot(rawValue: 3), last: Slot(rawValue: 4))
    static let row = SlotRowName(section: .heads, key: [0, 3, 7])
    static let operations: [AnyCommand] = [
        AnyCommand(AdoptSlots(slots: Self.range, epoch: Epoch(2), versionFloor: 5)),
        AnyCommand(ReleaseSlots(slots: Self.range, epoch: Epoch(2))),
        AnyCommand(RetainSlots(slots: Self.range, epoch: Epoch(2))),
        AnyCommand(ClearImport(slots: Self.range, epoch: Epoch(2))),
        AnyCommand(
            ImportRows(
                slots: Self.range, epoch: Epoch(2), batch: 1, isAfterRelease: true,
                rows: [
                    ImportedRow(name: Self.row, value: [9]),
                    ImportedRow(name: Self.row, value: nil),
                ])),
        AnyCommand(DropRows(slots: Self.range, epoch: Epoch(2))),
        AnyCommand(MoveSlots(slots: Self.range, to: GroupID(2))),
        AnyCommand(AdvanceSlotMove(id: Epoch(6), step: .begin(after: Epoch(7)))),
        AnyCommand(AdvanceSlotMove(id: Epoch(6), step: .assign)),
        AnyCommand(AdvanceSlotMove(id: Epoch(6), step: .end)),
    ]
    static let move = SlotMove(
        id: Epoch(6), slots: Self.range, from: GroupID(1), to: GroupID(2), attempt: Epoch(7),
        stage: .dropping)

    @Test func `each slot move command is restricted to its proper proposer`() {
        expectEqual(
            Self.operations.map(\.proposer),
            [
                .metaNode, .leader, .leader, .metaNode, .metaNode, .leader, .operator, .metaNode,
                .metaNode, .metaNode,
            ])
    }

    @Test func `rows sent after the release are accepted on a full disk`() {
        func grows(isAfterRelease: Bool) -> Bool {
            AnyCommand(
                ImportRows(
                    slots: Self.range, epoch: Epoch(2), batch: 0,
                    isAfterRelease: isAfterRelease, rows: [])
            ).grows
        }
        #expect(grows(isAfterRelease: false), "an empty batch checks for free space")
        #expect(!grows(isAfterRelease: true))
    }

    /// Returns the largest rows that the limits allow.
    private static func largestRows() -> [(section: SlotSection, value: [UInt8])] {
        func headers(_ sizeBytes: Int) -> [ObjectHeader] {
            let each = sizeBytes / CatalogLimits.headersPerObject
            return (0..<CatalogLimits.headersPerObject).map { _ in
                ObjectHeader(name: "n", value: String(repeating: "v", count: each - 1))
            }
        }
        func bytes(_ count: Int) -> [UInt8] { [UInt8](repeating: 7, count: count) }
        let attributes = ObjectAttributes(
            contentType: String(repeating: "t", count: CatalogLimits.contentTypeBytes),
            headers: headers(CatalogLimits.storedHeadersBytes),
            metadata: headers(CatalogLimits.userMetadataBytes))
        let checksums = [ObjectChecksum](
            repeating: ObjectChecksum(
                algorithm: .sha256, value: bytes(CatalogLimits.checksumBytes)),
            count: CatalogLimits.checksumsPerObject)
        let etag = tag(String(repeating: "e", count: CatalogLimits.etagBytes.upperBound))
        let longKey = key(
            String(repeating: "k", count: CatalogLimits.objectKeyBytes.upperBound))
        let chunks = [ChunkReference](
            repeating: ChunkReference(
                name: chunk(1).name, plainLength: 1, sealedLength: 1,
                holders: (0..<UInt32(CatalogLimits.holdersPerReference)).map { NodeID($0) }),
            count: CatalogLimits.chunksPerRow)
        let time = Timestamp(milliseconds: 1)
        let version = VersionID(rawValue: 1)
        let head = ObjectHead(
            version: version, manifest: ManifestID(rawValue: 1), isInline: true,
            sealedFor: version, size: 1, modified: time, etag: etag, sha256: bytes(32),
            checksums: checksums, attributes: attributes)
        let upload = Upload(
            id: UploadID(rawValue: 1), key: longKey, sealedFor: version, opened: time,
            attributes: attributes,
            checksum: UploadChecksum(algorithm: .sha256, kind: .composite), isImplicit: false)
        let completed = CompletedUpload(
            key: longKey, version: version, completed: time, size: 1, etag: etag,
            sha256: bytes(32), checksums: checksums)
        let part = ManifestPart(
            number: .max, size: 1, etag: etag, sha256: bytes(32),
            checksums: checksums,
            modified: time, content: .chunks(chunks))
        // No two consecutive parts have the same size.
        let table = UploadTests.table(
            (1...Int(CatalogLimits.partsPerUpload)).map { ($0, UInt64(1 + $0 % 2)) })
        let bucket = Bucket(
            name: photos, version: version, owner: alice, created: time,
            wrappedKey: bytes(CatalogLimits.wrappedBytes))
        let sealed = bytes(CatalogLimits.inlineBytes + CatalogLimits.inlineSealBytes)
        return [
            (.buckets, bucket.encoded), (.heads, head.encoded), (.uploads, upload.encoded),
            (.completedUploads, completed.encoded), (.manifests, part.encoded),
            (.manifests, Manifest.inline(name: chunk(1).name, sealed: sealed).encoded),
            (.manifests, Manifest.chunks(chunks).encoded),
            (.manifests, Manifest.parts(table).encoded),
        ]
    }

    /// A batch ends with the row that crosses its size limit, so entries are bounded only if the
    /// largest row is.
    @Test(.full) func `the largest slot rows are within the limit and can be imported`() throws {
        let rows = Self.largestRows()
        let largest = try #require(rows.map(\.value.count).max())
        #expect(largest <= CatalogLimits.rowValueBytes)
        #expect(largest > CatalogLimits.rowValueBytes * 9 / 10, "the limit should be tight")
        for (section, value) in rows {
            let name = SlotRowName(
                section: section, key: [UInt8](repeating: 0, count: CatalogLimits.rowKeyBytes))
            let row = ImportedRow(name: name, value: value)
            #expect(row.encoded.count <= row.sizeBytes)
            #expect(row.sizeBytes <= CatalogLimits.importedRowBytes)
            try expectEqual(ImportedRow(decoding: row.encoded), row)
        }
    }

    @Test func `a group table with moves survives a round trip`() throws {
        let table = GroupTable(
            version: 3, groups: [GroupDescriptor(id: GroupID(1), voters: [NodeID(1)])],
            slots: [SlotAssignment(slots: Self.range, group: GroupID(1))], epoch: Epoch(9),
            moves: [Self.move])
        try expectEqual(GroupTable(decoding: table.encoded), table)
    }
}

extension SlotSection {
    static let buckets = unwrap(SlotSection(rawValue: 1))
    static let uploads = unwrap(SlotSection(rawValue: 5))
    static let completedUploads = unwrap(SlotSection(rawValue: 8))
    static let heads = unwrap(SlotSection(rawValue: 11))
    static let manifests = unwrap(SlotSection(rawValue: 12))
}
