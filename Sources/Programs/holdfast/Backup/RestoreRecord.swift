import Catalog
import FileClient
import Formats
import IORuntime

/// The users that an unfinished restore has created, so that the next run can resume them and
/// doesn't mistake other users for them.
///
/// It is stored in the cluster directory, because the backup may be read-only.
struct RestoreRecord {
    /// The users that have been created, or are about to be.
    var begun: Set<UserName> = []
    /// The users that are fully restored and invited.
    var finished: Set<UserName> = []
    /// The ID of the cluster that was backed up.
    private let cluster: String

    private struct Document: Codable {
        let cluster: String
        let begun: [String]
        let finished: [String]
    }

    private static func path(_ work: BackupSession) -> String {
        work.clusterDirectory + "/restore.json"
    }

    /// Reads the record, or returns an empty one if no restore of that cluster was interrupted.
    static func read(
        of cluster: String, _ work: BackupSession
    ) async throws(CommandError) -> RestoreRecord {
        let path = Self.path(work)
        let bytes = try await work.blocking { (files) throws(FileError) -> [UInt8]? in
            try files.status(path) == nil ? nil : try files.contents(of: path, limit: 1 << 30)
        }
        var record = RestoreRecord(cluster: cluster)
        guard let bytes else { return record }
        guard let document = JSONValue(bytes)?.decode(as: Document.self) else {
            throw .failed("\(path): the record of an interrupted restore is corrupt; delete it")
        }
        guard document.cluster == cluster else { return record }
        record.begun = Set(document.begun.compactMap { UserName($0) })
        record.finished = Set(document.finished.compactMap { UserName($0) })
        return record
    }

    private init(cluster: String) { self.cluster = cluster }

    func write(_ work: BackupSession) async throws(CommandError) {
        let document = Document(
            cluster: self.cluster, begun: self.begun.map(\.text).sorted(),
            finished: self.finished.map(\.text).sorted())
        let (path, line) = (Self.path(work), JSONLine.text(document))
        try await work.blocking { (files) throws(FileError) in
            try files.replace(path, with: Array(line.utf8))
        }
    }

    func remove(_ work: BackupSession) async throws(CommandError) {
        let path = Self.path(work)
        try await work.blocking { (files) throws(FileError) in
            if try files.status(path) != nil { try files.remove(path) }
        }
    }
}
