import CLinux
import Glibc
import Primitives
import Synchronization

/// A program to run, and where its output goes. A name without a slash is looked up in PATH.
@Memberwise public struct ChildCommand: Sendable {
    /// The destination of a child's output.
    public enum Output: Sendable, Equatable {
        /// Shared with this process.
        case inherited
        case discarded
        /// Appended to a file, which is created if necessary.
        case appended(path: String)
        /// Captured in memory. Output beyond the limit is discarded.
        case captured(limitBytes: Int)
    }

    public var program: String
    public var arguments: [String] = []
    /// The environment variables, or `nil` to inherit them.
    public var environment: [String: String]?
    /// The working directory, or `nil` to inherit it.
    public var workingDirectory: String?
    public var output: Output = .inherited
    public var errors: Output = .inherited
}

/// A child process. It keeps running if this object is released.
public final class ChildProcess: Sendable {
    /// How a child terminated: with an exit code, or by a signal.
    public enum ExitStatus: Equatable, Sendable {
        case exited(Int32)
        case signalled(Int32)
    }

    /// The time between polls for the exit while the process is out of file descriptors.
    private static let pauseWhenFull = Duration.milliseconds(50)

    public let processID: Int32
    /// Becomes readable when the process exits.
    private let handle: Int32
    private let loop: EpollLoop
    private let exit = Mutex<ExitStatus?>(nil)
    private let output: CapturedOutput?
    private let errors: CapturedOutput?

    /// Starts the process. Must be called on `loop`.
    ///
    /// - Parameter input: The descriptor for standard input, or -1 for none.
    init(
        _ command: ChildCommand, input: Int32, on loop: EpollLoop
    ) throws(ProcessError) {
        let output = try OutputTarget(command.output, inherited: STDOUT_FILENO)
        defer { output.close() }
        let errors = try OutputTarget(command.errors, inherited: STDERR_FILENO)
        defer { errors.close() }
        self.loop = loop
        self.output = try output.capture(on: loop)
        self.errors = try errors.capture(on: loop)
        self.processID = try Self.spawn(
            command, input: input, output: output.number, errors: errors.number)
        self.handle = holdfast_open_process(self.processID)
        guard self.handle >= 0 else {
            self.send(.kill)
            waitpid(self.processID, nil, 0)
            throw .notStarted(program: command.program, errno: -self.handle)
        }
    }

    deinit {
        _ = self.statusNow()
        Glibc.close(self.handle)
    }

    public var isRunning: Bool { !holdfast_is_readable(self.handle) }

    /// Sends a signal. Returns false if the process no longer exists.
    @discardableResult
    public func send(_ signal: ProcessSignal) -> Bool {
        // No other process can get the ID until the child is reaped, which takes this lock.
        self.exit.withLock { $0 == nil && kill(self.processID, signal.rawValue) == 0 }
    }

    /// Waits for the process to exit. Use `exitStatus(by:)` if it may hang.
    public func exitStatus() async -> ExitStatus {
        while true {
            if let status = await self.exitStatus(by: .never) { return status }
        }
    }

    /// Waits for the process to exit. Returns `nil` on timeout.
    public func exitStatus(by deadline: Instant) async -> ExitStatus? {
        while true {
            if let status = self.statusNow() { return status }
            if self.loop.now >= deadline { return nil }
            await self.loop.run { await self.ended(by: deadline) }
        }
    }

    /// Waits for the exit or the deadline. It may return early.
    private func ended(by deadline: Instant) async {
        // Duplicate the handle, so that several tasks can wait.
        let copy = holdfast_duplicate(self.handle)
        do throws(StreamError) {
            guard copy >= 0 else { throw .system(call: "fcntl", errno: -copy) }
            let end = try Descriptor(adopting: copy, on: self.loop)
            defer { end.close() }
            try await end.ready(.reading, by: deadline)
        } catch {
            // Out of descriptors. Poll again later.
            if error != .deadlineExceeded { await self.loop.pause(for: Self.pauseWhenFull) }
        }
    }

    /// Returns the captured output, once the child and its descendants have closed the stream.
    public func capturedOutput() async -> [UInt8] { await self.output?.finished() ?? [] }
    public func capturedErrors() async -> [UInt8] { await self.errors?.finished() ?? [] }

    private func statusNow() -> ExitStatus? {
        self.exit.withLock { exit in
            if exit != nil { return exit }
            var wasSignalled = false
            var status: Int32 = 0
            guard holdfast_reap(self.processID, &wasSignalled, &status) == 1 else { return nil }
            exit = wasSignalled ? .signalled(status) : .exited(status)
            return exit
        }
    }

    private static func spawn(
        _ command: ChildCommand, input: Int32, output: Int32, errors: Int32
    ) throws(ProcessError) -> Int32 {
        let variables = (command.environment ?? ProgramEnvironment.variables)
            .sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
        let result = withCStrings([command.program] + command.arguments) { arguments in
            withCStrings(variables) { environment in
                holdfast_spawn(
                    command.program, arguments, environment, command.workingDirectory, input,
                    output, errors)
            }
        }
        guard result >= 0 else {
            throw .notStarted(program: command.program, errno: -result)
        }
        return result
    }
}

extension ChildProcess.ExitStatus: CustomStringConvertible {
    public var description: String {
        switch self {
        case .exited(let status): "exit status \(status)"
        case .signalled(let signal): "killed by signal \(signal)"
        }
    }
}

/// An error from starting a child process, or from its input or output.
public enum ProcessError: Error, Equatable, Sendable {
    case notStarted(program: String, errno: Int32)
    case notRedirected(call: String, errno: Int32)
}

extension ProcessError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .notStarted(let program, let errno):
            "cannot start \(program): \(errnoDescription(errno))"
        case .notRedirected(let call, let errno):
            "cannot redirect a child process: \(call) failed: \(errnoDescription(errno))"
        }
    }
}

extension RealEnvironment {
    /// Starts a child process.
    ///
    /// - Throws: `ProcessError` if the program cannot be run or its streams cannot be set up.
    public func start(_ command: ChildCommand) async throws(ProcessError) -> ChildProcess {
        try await self.start(command, input: -1)
    }

    /// - Parameter descriptor: The child's standard input, or -1 for none.
    func start(
        _ command: ChildCommand, input descriptor: Int32
    ) async throws(ProcessError) -> ChildProcess {
        let loop = self.ours(self.loopRoles.background)
        return try await loop.run { () async throws(ProcessError) -> ChildProcess in
            try ChildProcess(command, input: descriptor, on: loop)
        }
    }
}

/// The descriptor for a child's output. The parent closes it once the child has its copy.
private struct OutputTarget {
    let number: Int32
    private let isOwned: Bool
    private let reader: Int32?
    private let limitBytes: Int

    init(_ output: ChildCommand.Output, inherited: Int32) throws(ProcessError) {
        var reader: Int32 = -1
        var limitBytes = 0
        switch output {
        case .inherited:
            self.number = inherited
        case .discarded:
            self.number = holdfast_open("/dev/null", O_WRONLY, 0)
        case .appended(let path):
            self.number = holdfast_open(path, O_WRONLY | O_CREAT | O_APPEND, 0o666)
        case .captured(let limit):
            var writer: Int32 = -1
            let result = holdfast_pipe(&reader, &writer)
            self.number = result == 0 ? writer : result
            limitBytes = limit
        }
        self.isOwned = output != .inherited
        self.reader = reader >= 0 ? reader : nil
        self.limitBytes = limitBytes
        guard self.number >= 0 else { throw .notRedirected(call: "open", errno: -self.number) }
    }

    func close() { if self.isOwned { Glibc.close(self.number) } }

    /// Starts capturing the output, if that was requested.
    func capture(on loop: EpollLoop) throws(ProcessError) -> CapturedOutput? {
        guard let reader = self.reader else { return nil }
        // The child expects its end to block, like a terminal or file.
        _ = holdfast_set_blocking(self.number)
        do throws(StreamError) {
            let descriptor = try Descriptor(adopting: reader, on: loop)
            return CapturedOutput(descriptor, limitBytes: self.limitBytes)
        } catch { throw .notRedirected(call: "epoll_ctl", errno: ENOSPC) }
    }
}

/// Reads a pipe to its end in a task on the loop.
private final class CapturedOutput: Sendable {
    private let task: Task<[UInt8], Never>

    init(_ descriptor: Descriptor, limitBytes: Int) {
        self.task = Task(executorPreference: descriptor.loop) {
            defer { descriptor.close() }
            var kept: [UInt8] = []
            var piece = [UInt8](repeating: 0, count: 64 << 10)
            while true {
                do throws(StreamError) {
                    try await descriptor.ready(.reading, by: .never)
                } catch { return kept }
                let count = read(descriptor.number, &piece, piece.count)
                if count > 0 {
                    kept += piece.prefix(min(count, limitBytes - kept.count))
                    descriptor.tried(.reading, moved: count, wanted: piece.count)
                } else if count < 0, errno == EAGAIN {
                    descriptor.wouldBlock(.reading)
                } else if count == 0 || errno != EINTR {
                    return kept
                }
            }
        }
    }

    func finished() async -> [UInt8] { await self.task.value }
}

/// Calls `body` with the null-terminated array of C strings that exec(3) takes.
private func withCStrings<Value>(
    _ strings: [String], _ body: (UnsafePointer<UnsafeMutablePointer<CChar>?>) -> Value
) -> Value {
    var pointers: [UnsafeMutablePointer<CChar>?] = strings.map { strdup($0) }
    defer { for pointer in pointers { free(pointer) } }
    pointers.append(nil)
    return pointers.withUnsafeBufferPointer { buffer in
        guard let base = buffer.baseAddress else {
            brokenInvariant("the array ends with a null pointer")
        }
        return body(base)
    }
}
