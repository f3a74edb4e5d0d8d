import Catalog
import Formats
import FileClient
import IORuntime

/// The users that an unfinished restore has created. The next run goes on with them, and takes nobody else for one of
/// them.
///
/// It is in the cluster's directory, because the backup may be on a medium that can't be written.
struct RestoreRecord {
    /// Created, or about to be.
    var begun: Set<UserName> = []
    /// With all their files, and invited.
    var finished: Set<UserName> = []
    /// The cluster that was saved.
    private let cluster: String

    private struct Document: Codable {
        let cluster: String
        let begun: [String]
        let finished: [String]
    }

    private static func path(_ work: BackupWork) -> String {
        work.clusterDirectory + "/restore.json"
    }

    /// An empty record if no restore of that cluster was interrupted.
    static func read(
        of cluster: String, _ work: BackupWork
    ) async throws(CommandError) -> RestoreRecord {
        let path = Self.path(work)
        let bytes = try await work.blocking { (files) throws(FileError) -> [UInt8]? in
            try files.status(path) == nil ? nil : try files.contents(of: path, limit: 1 << 30)
        }
        var record = RestoreRecord(cluster: cluster)
        guard let bytes else { return record }
        guard let document = JSONValue(bytes)?.decode(as: Document.self) else {
            throw .failed("\(path): this record of an interrupted restore was damaged; delete it")
        }
        guard document.cluster == cluster else { return record }
        record.begun = Set(document.begun.compactMap { UserName($0) })
        record.finished = Set(document.finished.compactMap { UserName($0) })
        return record
    }

    private init(cluster: String) { self.cluster = cluster }

    func write(_ work: BackupWork) async throws(CommandError) {
        let document = Document(
            cluster: self.cluster, begun: self.begun.map(\.text).sorted(),
            finished: self.finished.map(\.text).sorted())
        let (path, line) = (Self.path(work), JSONLine.text(document))
        try await work.blocking { (files) throws(FileError) in
            try files.replace(path, with: Array(line.utf8))
        }
    }

    func remove(_ work: BackupWork) async throws(CommandError) {
        let path = Self.path(work)
        try await work.blocking { (files) throws(FileError) in
            if try files.status(path) != nil { try files.remove(path) }
        }
    }
}
