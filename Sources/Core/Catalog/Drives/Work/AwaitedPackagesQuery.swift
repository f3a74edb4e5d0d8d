import OrderedStorage
import Primitives
import Wire

/// Counts the files in a group's drives that wait for each `DecoderPackage`.
@Wire public struct AwaitedPackagesQuery: Query {
    public static let rules = QueryRules(tag: 248, mayAnswerFromMemory: false)
    /// Further backlogs aren't counted.
    private static let maxCursors = 20_000

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<AwaitedPackages> {
        let cursor = view.scan(Tables.workCursors.all)
        var drives: [BucketName: [UInt8: UInt64]] = [:]
        for _ in 0..<Self.maxCursors {
            guard let row = try cursor.next() else { break }
            let (drive, counts) = (try row.fields().0, try row.value().backlog.awaiting)
            guard !counts.isEmpty, try view.owns(drive.slot) else { continue }
            // One file may wait for the same package in several kinds of work.
            drives[drive, default: [:]].merge(counts) { max($0, $1) }
        }
        var awaited = AwaitedPackages()
        for counts in drives.values { awaited.files.merge(counts) { $0 &+ $1 } }
        return .found(awaited)
    }
}

/// The result of an `AwaitedPackagesQuery`.
@Wire public struct AwaitedPackages: WireMessage, Equatable {
    /// The number of files by the raw value of their `DecoderPackage`.
    @Limit(DecoderPackage.maxCount) public var files: [UInt8: UInt64] = [:]
}
