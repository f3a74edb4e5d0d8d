import IORuntime
import Primitives

/// A file that only reserves space. When the disk is full, a node deletes it so that deletes and
/// Raft can still write. All calls block.
struct Ballast: Sendable {
    let files: any FileSystem
    /// The directory of the metadata.
    let directory: String
    let bytes: UInt64

    private var path: String { self.directory + "/ballast" }

    /// The free space on the file system.
    func freeBytes() throws(FileError) -> UInt64 { try self.files.space(self.directory).freeBytes }

    /// Whether the whole file is there. Its size is set last.
    func isWhole() throws(FileError) -> Bool {
        try self.files.status(self.path)?.sizeBytes == self.bytes && self.bytes > 0
    }

    /// Makes the file, or leaves nothing.
    func make() throws(FileError) {
        do throws(FileError) {
            let file = try self.files.open(self.path, .openOrCreate)
            defer { file.close() }
            try file.preallocate(0..<self.bytes)
            try file.truncate(to: self.bytes)
            try file.sync()
            try self.files.syncDirectory(self.directory)
        } catch {
            try self.release()
            throw error
        }
    }

    /// Deletes the file. Does nothing when there is none.
    func release() throws(FileError) {
        guard try self.files.status(self.path) != nil else { return }
        try self.files.remove(self.path)
        try self.files.syncDirectory(self.directory)
    }
}

extension DiskSpaceRule {
    /// The rule for a node that starts. Deletes the ballast of an earlier process or makes one,
    /// before anything is opened that needs room. Blocking.
    init(_ settings: DiskSpaceSettings, _ ballast: Ballast) throws(FileError) {
        let isWhole = try ballast.isWhole()
        // An incomplete file, or one of another size, would take space that the rule does not
        // count.
        if !isWhole { try ballast.release() }
        self.init(settings, holdsBallast: isWhole)
        if let action = self.measured(freeBytes: try ballast.freeBytes()) {
            self.take(action.carriedOut(on: ballast))
        }
    }

    mutating func take(_ outcome: BallastOutcome) {
        switch outcome {
        case .released: self.ballastReleased()
        case .made: self.ballastMade()
        case .didNotFit: self.ballastDidNotFit()
        case .impossible: self.ballastFailed()
        case .notReleased: break
        }
    }
}

/// The result of an action.
enum BallastOutcome: Equatable, Sendable {
    case released
    case made
    case didNotFit
    case impossible(FileError)
    /// The next measurement tries again.
    case notReleased(FileError)
}

extension DiskSpaceRule.Action {
    func carriedOut(on ballast: Ballast) -> BallastOutcome {
        do throws(FileError) {
            switch self {
            case .makeBallast:
                try ballast.make()
                return .made
            case .releaseBallast:
                try ballast.release()
                return .released
            }
        } catch {
            switch (self, error) {
            case (.makeBallast, .full): return .didNotFit
            case (.makeBallast, _): return .impossible(error)
            case (.releaseBallast, _): return .notReleased(error)
            }
        }
    }
}
