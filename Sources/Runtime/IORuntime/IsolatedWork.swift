import Glibc
import Primitives

/// A job for a sandboxed child process, which runs this executable with `arguments`. It writes
/// records, each after its length as 32 bits in little-endian order.
@Memberwise public struct IsolatedWork: Sendable {
    @Label("_") public let arguments: [String]
    @Label("on") public let input: [UInt8]
    public let outputLimitBytes: Int
}

/// The outcome of `Environment.isolate`.
public enum IsolatedResult: Equatable, Sendable {
    case done(records: [[UInt8]])
    /// The input cannot be processed, and retrying will not help.
    case invalidInput
    /// This machine lacks something that inputs of this kind need.
    case unsupported
    /// The process could not start or timed out. A retry may succeed.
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
        // Use /proc, because an upgrade may have replaced the executable on disk.
        var command = ChildCommand(program: "/proc/self/exe", arguments: work.arguments)
        command.environment = [:]
        command.input = work.input
        command.output = .captured(limitBytes: work.outputLimitBytes)
        command.errors = .discarded
        let child: ChildProcess
        do throws(ProcessError) { child = try await self.start(command) } catch {
            return .unavailable
        }
        guard let status = await child.exitStatus(by: deadline) else {
            child.send(.kill)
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
}
