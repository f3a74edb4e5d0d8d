import IORuntime
import Primitives

/// Runs jobs in parallel in child processes of this program.
///
/// Tasks of killed simulated processes leak their memory, about 40 MB for a typical seed, until the
/// real process exits. Separate processes also keep one run's trap from stopping the others.
struct WorkerProcesses: Sendable {
    /// A worker's output and exit status.
    struct WorkerResult: Sendable {
        let output: [String]
        /// The exit status, or `nil` if the worker timed out and was killed.
        let status: ChildProcess.ExitStatus?

        /// Whether the worker finished and all its checks passed.
        var passed: Bool { self.status == .exited(0) }

        /// A description of the crash or timeout, or `nil` if the worker exited normally.
        var abnormalExit: String? {
            switch self.status {
            case .exited(0), .exited(1): nil
            case .exited(let status): "exited with status \(status)"
            case .signalled(let signal): "was killed by signal \(signal)"
            case nil: "did not exit within \(WorkerProcesses.limit)"
            }
        }

        /// Prints the output, and reports a crash, which the worker with `arguments` could not.
        func show(_ arguments: [String]) {
            for line in self.output { Terminal.write(line + "\n", to: .output) }
            guard let abnormalExit = self.abnormalExit else { return }
            let seed = arguments.drop { $0 != "--seed" }.dropFirst().first ?? "1"
            Terminal.write("seed \(seed): FAILED: the process \(abnormalExit)\n", to: .output)
            HoldfastSimulate.showCommand(arguments)
        }
    }

    /// A worker's timeout, in real time.
    private static let limit: Duration = .seconds(900)
    private static let outputLimitBytes = 4 << 20

    private let environment: RealEnvironment
    private let program: String
    private let width: Int

    init(_ environment: RealEnvironment, width: Int?) throws(UsageError) {
        guard let program = ProgramEnvironment.executablePath else {
            throw UsageError(reason: "cannot find this program's executable")
        }
        self.environment = environment
        self.program = program
        self.width = width ?? ProgramEnvironment.processorCount
    }

    /// Runs one worker per argument list, and passes the results to `each` in the order of `jobs`.
    /// No job starts after `timeLimit`.
    func run(
        _ jobs: [[String]], within timeLimit: Duration? = nil, each: (Int, WorkerResult) -> Void
    ) async {
        await self.schedule(jobs, within: timeLimit, work: { await self.run($0) }, each: each)
    }

    /// Like `run`, for jobs whose `work` runs one worker after another.
    func schedule<Job: Sendable, Outcome: Sendable>(
        _ jobs: [Job], within timeLimit: Duration? = nil,
        work: @escaping @Sendable (Job) async -> Outcome, each: (Int, Outcome) -> Void
    ) async {
        let end = timeLimit.map { self.environment.now + $0 }
        var waiting: [Int: Outcome] = [:]
        var delivered = 0
        await withTaskGroup(of: (Int, Outcome).self) { group in
            var next = 0
            while delivered < jobs.count {
                while next < jobs.count, next - delivered - waiting.count < self.width {
                    if let end, self.environment.now >= end { break }
                    let index = next
                    group.addTask { (index, await work(jobs[index])) }
                    next += 1
                }
                guard let (index, result) = await group.next() else { return }
                waiting[index] = result
                while let result = waiting.removeValue(forKey: delivered) {
                    each(delivered, result)
                    delivered += 1
                }
            }
        }
    }

    /// Runs one worker.
    func run(_ arguments: [String]) async -> WorkerResult {
        let command = ChildCommand(
            program: self.program, arguments: arguments,
            output: .captured(limitBytes: Self.outputLimitBytes))
        do throws(ProcessError) {
            let child = try await self.environment.start(command)
            let status = await child.exitStatus(by: self.environment.now + Self.limit)
            if status == nil { child.send(.kill) }
            let output = String(decoding: await child.capturedOutput(), as: UTF8.self)
            return WorkerResult(
                output: output.split(separator: "\n").map(String.init), status: status)
        } catch {
            return WorkerResult(output: ["cannot start a worker: \(error)"], status: .exited(2))
        }
    }
}
