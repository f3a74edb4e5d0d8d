import OrderedStorage
import Primitives
import Wire

/// A drive's state concerning derived results.
@Wire package struct DerivedState: WireMessage, Equatable {
    var coverage = Coverage()
    /// When work last started over. Files from before then wait behind newer ones.
    var coveredAt: VersionID?
    /// The bytes of PDFs and grids, which share one allowance.
    var pdfBytes: UInt64 = 0
    var textBytes: UInt64 = 0
    package var typeCounts: FileTypeCounts?
    /// Whether the drive has ever had an `EditingRow`. If not, writes look for none.
    var wasEdited = false
    /// The bytes of editing states.
    var editingBytes: UInt64 = 0
    /// The changes that `SaveText` may make before it is charged like other commands.
    var saves = RowBudget()
    var moves: HistoryAllowance.Moves?
    /// Whether the drive may have a `SharedCopy`. If not, deletions look for none.
    var hasSharedCopies = false
    var migrations = MigrationProgress()
    /// `nil` until the drive changes under `ClusterVersion.release04`.
    var newestRun: ChangeRun?

    mutating func charge(editing bytes: Int64) {
        self.editingBytes = self.editingBytes.adding(bytes)
    }

    mutating func add(_ bytes: Int64, of kind: DerivedKind) {
        switch kind {
        case .pdf, .grid: self.pdfBytes = self.pdfBytes.adding(bytes)
        case .text: self.textBytes = self.textBytes.adding(bytes)
        }
    }
}

/// What is derived from a file's content, besides thumbnails.
public enum DerivedKind: UInt8, CaseIterable, WireMessage, KeyNumber {
    /// An office file, converted.
    case pdf = 1
    /// A document's text, and the filter of its words.
    case text = 2
    /// A spreadsheet's cells, as JSON.
    case grid = 5

    var contentType: String {
        switch self {
        case .pdf: "application/pdf"
        case .text: "text/plain"
        case .grid: "application/json"
        }
    }
}
