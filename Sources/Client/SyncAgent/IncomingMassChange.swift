import Primitives

/// A burst of deletions and rewrites from the server that is large enough to be reported.
package struct IncomingMassChange: Codable, Equatable, Sendable {
    /// The records in the local trash refer to it by this.
    package let id: String
    /// The number of files, including any that the local trash had no space for.
    package let files: Int
    let example: String
    /// The trash's age clock at the last change.
    let ageMilliseconds: Int64

    var notice: SyncStatus.Problem {
        SyncStatus.Problem(
            path: "", code: "mass-change",
            message: "\(self.files) files were deleted or replaced on "
                + "the server, such as \(self.example); undo with holdfast sync undo \(self.id)",
            id: self.id)
    }
}

/// Groups the files that the server deletes or replaces into bursts.
struct ChangeBurst {
    /// This many files are a mass change. So are `minFiles`, if they are most of the folder.
    private static let maxFiles = 100
    private static let minFiles = 10
    private static let maxGapMilliseconds: Int64 = 60_000

    private(set) var id = ""
    private var paths: Set<String> = []
    /// The number of paths, without those that git has pruned.
    private var counted = (files: 0, deletions: 0)
    /// When the last path was added. The age clock stands still while the device sleeps.
    private var lastDate: Int64?

    /// Continues the last burst among `records`, which are oldest first.
    init(after records: [LocalTrash.Record] = []) {
        guard let id = records.last?.burst else { return }
        self.id = id
        for record in records where record.burst == id { self.insert(record) }
    }

    /// Adds a file, and returns the burst if it is a mass change.
    ///
    /// - Parameters:
    ///   - id: The file's ID in the trash, after which a new burst is named.
    ///   - delay: How many milliseconds ago the server changed. Slow downloads don't end a burst.
    ///   - total: The number of files that the server has now.
    mutating func add(_ record: LocalTrash.Record, id: String, delay: Int64, total: UInt64)
        -> IncomingMassChange?
    {
        let (age, date) = (record.ageMilliseconds, record.dateMilliseconds)
        if self.lastDate.map({ date &- delay &- $0 > Self.maxGapMilliseconds }) ?? true {
            (self.id, self.paths, self.counted) = (String(id.prefix(8)), [], (0, 0))
        }
        self.insert(record)
        let (count, deletions) = self.counted
        // Before the burst, the folder had `total + deletions` files. This tests whether `count` is
        // more than half of that.
        let isMost = count >= Self.minFiles && 2 * count - deletions > total
        guard isMost || count >= Self.maxFiles else { return nil }
        return IncomingMassChange(
            id: self.id, files: self.paths.count, example: record.path, ageMilliseconds: age)
    }

    /// Returns whether a file is a loose object, a pack or a loose reference of a git repository.
    ///
    /// `git gc` deletes such files by the thousand. If they counted, routine maintenance of a
    /// synced repository would be reported as a mass change.
    static func gitPrunes(_ path: String, sizeBytes: UInt64) -> Bool {
        // SHA-1 and SHA-256. A reference has one, and a newline.
        let hashDigits: [UInt64] = [40, 64]
        let names = path.splitBytes(separator: "/").map(String.init).drop { $0 != ".git" }
        if names.contains("refs"), hashDigits.contains(sizeBytes &- 1) { return true }
        guard names.dropLast(2).last == "objects" else { return false }
        let name = names.suffix(2).joined(separator: "/").trimmingPrefix("pack/pack-")
        let hash = String(name).splitBytes(separator: "/").joined().prefix(while: \.isHexDigit)
        return hashDigits.contains(UInt64(hash.count))
    }

    private mutating func insert(_ record: LocalTrash.Record) {
        // A file that changes all day must not keep a burst from ending.
        guard self.paths.insert(record.path).inserted else { return }
        self.lastDate = record.dateMilliseconds
        guard record.isPruned != true else { return }
        self.counted.files += 1
        if record.successor == nil { self.counted.deletions += 1 }
    }
}
