import Glibc
import Primitives

/// Work for a process without rights. The process is this program with the name of the work as its only argument.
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

package enum IsolatedResult: Equatable, Sendable {
    case done([UInt8])
    /// The work can't be done with these bytes, however often it is tried.
    case impossible
    /// The process could not start, or had no time.
    case unavailable
}

extension RealEnvironment {
    package func isolate(_ work: IsolatedWork, by deadline: Instant) async -> IsolatedResult {
        // An upgrade may have replaced the file of this program.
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
        case .exited(1): return .impossible
        // The system kills with SIGKILL when its memory is used up. All other signals are faults of the process or its
        // limits.
        case .signalled(let signal) where signal != SIGKILL: return .impossible
        case .exited, .signalled: return .unavailable
        }
    }
}
