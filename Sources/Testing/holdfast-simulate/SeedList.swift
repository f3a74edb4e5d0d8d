import IORuntime
import Settings

/// Runs a file such as chaos/seeds, in which each line has this program's arguments and a comment.
struct SeedList {
    private static let maxFileBytes = 1 << 20

    private let jobs: [[String]]
    private let workers: WorkerProcesses

    init(
        _ path: String, _ workers: WorkerProcesses, in environment: RealEnvironment
    ) async throws(UsageError) {
        let files = environment.files
        let bytes: [UInt8]
        do throws(FileError) {
            bytes = try await environment.blocking(.disk) { () throws(FileError) in
                try files.contents(of: path, limit: Self.maxFileBytes)
            }
        } catch { throw UsageError(reason: "cannot read \(path): \(error)") }
        self.jobs = String(decoding: bytes, as: UTF8.self).split(separator: "\n")
            .map { $0.prefix { $0 != "#" }.split(separator: " ").map(String.init) }
            .filter { !$0.isEmpty }
        guard !self.jobs.isEmpty else { throw UsageError(reason: "\(path) lists no seed") }
        self.workers = workers
    }

    /// Returns whether every line passed.
    func run() async -> Bool {
        var failedCount = 0
        await self.workers.run(self.jobs) { index, result in
            result.show(self.jobs[index])
            if !result.passed { failedCount += 1 }
        }
        Terminal.write(
            "\(self.jobs.count - failedCount) passed, \(failedCount) failed\n", to: .output)
        return failedCount == 0
    }
}
