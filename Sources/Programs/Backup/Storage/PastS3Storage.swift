import Formats
import Primitives

/// Reads a versioned bucket as it was at some time, ignoring later versions and delete markers.
///
/// A pack is written once, under a random name. So its oldest version is read, even if it was
/// deleted by then: an attack may have begun before the backup finished.
struct PastS3Storage: RepositoryStorage {
    private struct Version {
        let entry: RepositoryEntry
        let time: Timestamp
        /// `nil` for a delete marker.
        let id: String?
    }

    private let storage: S3Storage
    private let time: Timestamp

    init(_ storage: S3Storage, asOf time: Timestamp) { (self.storage, self.time) = (storage, time) }

    var steps: StepCounter { self.storage.steps }
    var location: String { "\(self.storage.location) as of \(ISOTime.textInSeconds(self.time))" }

    func entries(in directory: String) async throws -> [RepositoryEntry] {
        try await self.versions(from: directory.isEmpty ? "" : directory + "/").values
            .filter { $0.id != nil && !$0.entry.name.isEmpty }.map(\.entry)
            .sorted { $0.name < $1.name }
    }

    func read(_ path: String, _ range: Range<Int>) async throws -> [UInt8] {
        guard let id = try await self.versions(from: path)[""]?.id, !id.isEmpty else {
            throw BackupError.notFound(path: "\(self.storage.location)/\(path)")
        }
        return try await self.storage.read(path, range, version: id)
    }

    func write(_ path: String, _ bytes: [UInt8]) throws { try self.remove(path) }

    func remove(_ path: String) throws {
        throw BackupError.storage("\(self.location) is read-only")
    }

    /// Returns the version to read of each name that continues `start`.
    private func versions(from start: String) async throws -> [String: Version] {
        var current: [String: Version] = [:]
        try await self.storage.list(start, versions: true) { entry, element in
            // Directories have no time, and must not hide a file.
            let time =
                element.first("LastModified").flatMap { BackupRecord.parseTime($0.text) }
                ?? Timestamp(milliseconds: 0)
            let id = element.name == "DeleteMarker" ? nil : element.first("VersionId")?.text ?? ""
            let isPack =
                BlobIndex.headerBytes(of: RepositoryFormat.original(of: start + entry.name)) != nil
            // Newer versions are listed first.
            let isNewer = current[entry.name].map { $0.time < time } ?? true
            guard time <= self.time, isPack ? id != nil : isNewer else { return }
            current[entry.name] = Version(entry: entry, time: time, id: id)
        }
        return current
    }
}
