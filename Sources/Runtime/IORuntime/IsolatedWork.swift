import Glibc
import Primitives

/// A job for a sandboxed child process, which runs this executable with `name` as its only
/// argument.
package struct IsolatedWork: Sendable {
    package let name: String
    package let input: [UInt8]
    package let outputLimitBytes: Int

    package init(_ name: String, on input: [UInt8], outputLimitBytes: Int) {
        self.name = name
        self.input = input
        self.outputLimitBytes = outputLimitBytes
    }
}

/// The outcome of `Environment.isolate`.
package enum IsolatedResult: Equatable, Sendable {
    case done([UInt8])
    /// The input cannot be processed, and retrying will not help.
    case invalidInput
    /// The process could not start or timed out. A retry may succeed.
    case unavailable
}

extension RealEnvironment {
    package func isolate(_ work: IsolatedWork, by deadline: Instant) async -> IsolatedResult {
        // Use /proc, because an upgrade may have replaced the executable on disk.
        var command = ChildCommand(program: "/proc/self/exe", arguments: [work.name])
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
        case .exited(0): return .done(await child.capturedOutput())
        case .exited(1): return .invalidInput
        // SIGKILL comes from the OOM killer. Any other signal means that the input crashed the
        // process or exceeded its limits.
        case .signalled(let signal) where signal != SIGKILL: return .invalidInput
        case .exited, .signalled: return .unavailable
        }
    }
}
