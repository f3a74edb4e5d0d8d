import OrderedStorage
import Primitives
import Wire

/// The verdict on one manifest of a drive. Copies, versions and restored files share the manifest,
/// and so the verdict. The row is deleted with the manifest.
@Wire struct ScanRow: WireMessage, Equatable {
    var verdict: ScanVerdict = .pending
    /// Whether the content came through a share link or a file request, or a visitor may have
    /// typed some of it.
    var isFromStranger: Bool
    /// The `ScanPolicy.generation` of the last scan.
    var generation: UInt64 = 0
    /// The file through which the content was last scanned. It may be gone by now.
    var item: ItemNumber
    let sizeBytes: UInt64
    /// When the verdict last changed.
    var time: Timestamp?

    /// Stands in for the row of content that was stored while scanning was off.
    static func assumed(for file: StoredFile, of item: ItemNumber) -> ScanRow {
        ScanRow(isFromStranger: file.details.sender != nil, item: item, sizeBytes: file.head.size)
    }

    func isDue(under policy: ScanPolicy) -> Bool {
        policy.isOn && (self.verdict == .pending || self.generation != policy.generation)
    }

    func mayRead(under policy: ScanPolicy) -> Bool {
        policy.mayRead(self.verdict, isFromStranger: self.isFromStranger)
    }
}

extension DriveView {
    /// Returns how the drive is scanned, or `nil` if it never was.
    func scanPolicy() throws(StoreError) -> ScanPolicy? { try self.coverage().scan }

    /// Returns the status of a file's current or old content, or `nil` if scanning doesn't concern
    /// it. Whatever hands out content, or anything derived from it, must check `mayRead`.
    func scanStatus(of file: StoredFile) throws(StoreError) -> ScanStatus? {
        try self.scanStatus(of: file, under: self.scanPolicy())
    }

    /// Does the same for one of many files. Without a policy, it reads no row.
    func scanStatus(of file: StoredFile, under policy: ScanPolicy?) throws(StoreError)
        -> ScanStatus?
    {
        guard let policy else { return nil }
        let row = try self.scanRow(of: file, .none)
        guard policy.isOn || row.verdict != .pending else { return nil }
        return ScanStatus(row.verdict, mayRead: row.mayRead(under: policy))
    }

    func scanRow(of file: StoredFile, _ item: ItemNumber) throws(StoreError) -> ScanRow {
        let row = try self.view.get(Tables.scans[self.name, file.head.manifest])
        return row ?? ScanRow.assumed(for: file, of: item)
    }
}

extension ScanRow {
    func indexKeys(in drive: BucketName, _ content: ManifestID) -> [RowKey<Void>] {
        guard self.verdict.isInfected || self.verdict.reason != nil else { return [] }
        return [Tables.findings[self.verdict.isInfected ? 1 : 0, drive, content]]
    }
}
