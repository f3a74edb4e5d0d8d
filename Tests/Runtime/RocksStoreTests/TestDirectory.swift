import Foundation
import OrderedStorage
import Synchronization

/// A temporary directory that is removed with its contents when the test ends.
final class TestDirectory: Sendable {
    private let root: String
    private let count = Mutex(0)

    /// - Parameter prefersMemory: Whether to use `/dev/shm` if it is large enough. A test that
    ///   opens hundreds of stores would otherwise spend minutes on syncs.
    init(prefersMemory: Bool = false) throws {
        var memory = statvfs()
        let isInMemory =
            prefersMemory && statvfs("/dev/shm", &memory) == 0
            && memory.f_bavail * memory.f_frsize > 1 << 30
        let parent = isInMemory ? "/dev/shm" : FileManager.default.temporaryDirectory.path
        self.root = "\(parent)/holdfast-rocks-\(UUID().uuidString)"
        try FileManager.default.createDirectory(
            atPath: self.root, withIntermediateDirectories: true)
    }

    deinit {
        do { try FileManager.default.removeItem(atPath: self.root) } catch {
            print("left behind: \(self.root): \(error)")
        }
    }

    /// Returns a new unused path inside the directory.
    func fresh() -> String {
        let number = self.count.withLock { count in
            count += 1
            return count
        }
        return "\(self.root)/store-\(number)"
    }

    /// Copies the files of the store in `directory` as a crash would leave them now.
    ///
    /// A killed process leaves only what it has written to files, so copying them simulates a
    /// crash: unlogged, unflushed writes are lost. A background flush or compaction may run
    /// meanwhile. Each ends with a manifest record and deletes files only after that, so the copy
    /// is valid if the manifest did not change.
    func crashed(_ directory: String) throws -> String {
        let files = FileManager.default
        for _ in 0..<Self.copyAttempts {
            let copy = self.fresh()
            try files.createDirectory(atPath: copy, withIntermediateDirectories: false)
            let before = try Self.manifest(of: directory)
            for name in try files.contentsOfDirectory(atPath: directory) where name != "LOCK" {
                do {
                    try files.copyItem(atPath: "\(directory)/\(name)", toPath: "\(copy)/\(name)")
                } catch CocoaError.fileReadNoSuchFile, CocoaError.fileNoSuchFile {
                    // The file is obsolete and was deleted. The error depends on the timing.
                }
            }
            if try Self.manifest(of: directory) == before { return copy }
        }
        throw CocoaError(.fileReadUnknown)
    }

    private static let copyAttempts = 50

    /// The names and contents of the files that list the store's other files.
    private static func manifest(of directory: String) throws -> [String: Data] {
        var contents: [String: Data] = [:]
        for name in try FileManager.default.contentsOfDirectory(atPath: directory)
        where name == "CURRENT" || name.hasPrefix("MANIFEST") {
            do {
                contents[name] = try Data(contentsOf: URL(fileURLWithPath: "\(directory)/\(name)"))
            } catch CocoaError.fileReadNoSuchFile {
                // The manifest was replaced by a newer one.
            }
        }
        return contents
    }

    /// The store's write-ahead log, if it has exactly one that is not empty.
    func log(in directory: String) throws -> URL {
        let logs = try FileManager.default.contentsOfDirectory(atPath: directory)
            .filter { $0.hasSuffix(".log") }
            .map { URL(fileURLWithPath: "\(directory)/\($0)") }
        let filled = try logs.filter { try !Data(contentsOf: $0).isEmpty }
        guard filled.count == 1 else { throw CocoaError(.fileReadUnknown) }
        return filled[0]
    }
}
