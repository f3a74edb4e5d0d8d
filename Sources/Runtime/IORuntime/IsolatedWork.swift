import CLinux
import Glibc
import Primitives

/// A job for a sandboxed child process, which runs this executable with `arguments`. It writes
/// records, each after its length as 32 bits in little-endian order.
public struct IsolatedWork {
    public let arguments: [String]
    let outputLimitBytes: Int
    /// What the process may allocate.
    let memoryBytes: Int
    /// Returns the next piece of the input, or `nil` at its end, so that the parent never holds all
    /// of it. The deadline is extended by the time that this takes.
    public let nextInput: () async throws -> ArraySlice<UInt8>?

    public init(
        _ arguments: [String], outputLimitBytes: Int, memoryBytes: Int,
        nextInput: @escaping () async throws -> ArraySlice<UInt8>?
    ) {
        (self.arguments, self.outputLimitBytes) = (arguments, outputLimitBytes)
        (self.memoryBytes, self.nextInput) = (memoryBytes, nextInput)
    }
}

/// The outcome of `Environment.isolate`.
public enum IsolatedResult: Equatable, Sendable {
    case done(records: [[UInt8]])
    /// The input cannot be processed, and retrying will not help.
    case invalidInput
    /// This machine lacks something that inputs of this kind need.
    case unsupported
    /// The process got no input, could not start or timed out. A retry may succeed.
    case unavailable
}

extension IsolatedResult {
    private static let maxRecords = 16

    /// Parses the length-prefixed records that a child process has written.
    public init(output: [UInt8]) {
        var (rest, records) = (output[...], [[UInt8]]())
        while rest.count >= 4, records.count < Self.maxRecords {
            let count = rest.prefix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
            guard count <= rest.count - 4 else { break }
            records.append(Array(rest.dropFirst(4).prefix(count)))
            rest = rest.dropFirst(4 + count)
        }
        self = rest.isEmpty ? .done(records: records) : .invalidInput
    }
}

extension RealEnvironment {
    public func isolate(_ work: IsolatedWork, by deadline: Instant) async -> IsolatedResult {
        let (input, timeout) = (holdfast_memory_file(), deadline - self.now)
        guard input >= 0 else { return .unavailable }
        defer { Glibc.close(input) }
        guard await self.writeInput(of: work, to: input) else { return .unavailable }
        // Use /proc, because an upgrade may have replaced the executable on disk.
        var command = ChildCommand(program: "/proc/self/exe", arguments: work.arguments)
        command.environment = ["MEMORY_BYTES": "\(work.memoryBytes)"]
        command.output = .captured(limitBytes: work.outputLimitBytes)
        command.errors = .discarded
        let child: ChildProcess
        do throws(ProcessError) { child = try await self.start(command, input: input) } catch {
            return .unavailable
        }
        guard let status = await child.exitStatus(by: self.now + timeout) else {
            // A process that watches a decoder first ends and reaps it.
            child.send(.terminate)
            if await child.exitStatus(by: self.now + .seconds(1)) == nil { child.send(.kill) }
            _ = await child.exitStatus()
            return .unavailable
        }
        switch status {
        case .exited(0): return IsolatedResult(output: await child.capturedOutput())
        case .exited(1): return .invalidInput
        case .exited(3): return .unsupported
        // These signals come from the OOM killer or a shutdown. Any other means that the input
        // crashed the process or exceeded its limits.
        case .signalled(let signal) where ![SIGKILL, SIGTERM, SIGINT, SIGHUP].contains(signal):
            return .invalidInput
        case .exited, .signalled: return .unavailable
        }
    }

    private func writeInput(of work: IsolatedWork, to file: Int32) async -> Bool {
        do {
            while let piece = try await work.nextInput() {
                let count = await self.blocking(.compute) {
                    piece.withUnsafeBytes { Glibc.write(file, $0.baseAddress, $0.count) }
                }
                // A file in memory takes less only if memory has run out.
                guard count == piece.count else { return false }
            }
        } catch { return false }
        return lseek(file, 0, SEEK_SET) == 0
    }
}
