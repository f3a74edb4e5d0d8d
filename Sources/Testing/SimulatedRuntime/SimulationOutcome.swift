import Primitives

/// The result of `Simulator.run`.
package struct SimulationOutcome: Equatable, Sendable {
    /// Why the run stopped.
    package enum Ending: Equatable, Sendable {
        /// The condition became true, or all root tasks finished.
        case finished
        /// No job is runnable and no timer is pending. This is a deadlock, unless the test expects
        /// the system to go quiet.
        case idle
        case timeLimit
        case stepLimit
        /// Jobs ran on executors outside the simulator, so the run is not reproducible.
        case escaped(jobs: Int)
        /// A key has encrypted two contents under one nonce. This replaces any other ending.
        case reusedNonces(count: Int)
        /// A process exited although `Simulator.allowsTermination` was not set.
        case terminated(node: String, status: Int32, reason: String)
        /// A `DiskObserver` has stopped the run.
        case violated(String)
    }

    package let ending: Ending
    /// The number of jobs and timers that have run.
    package let stepCount: Int
    /// The virtual time at the end.
    package let time: Instant
    package let traceHash: UInt64
    /// The names of the unfinished root tasks, in the order they were spawned.
    package let unfinished: [String]
    /// See `Simulator.blockingCallsOnLoops`.
    package let blockingCallsOnLoops: Int

    /// What fails any simulation: it didn't finish, or a call blocked a loop.
    package var violations: [String] {
        let count = self.blockingCallsOnLoops
        return (self.ending == .finished ? [] : ["the run did not finish: \(self.ending)"])
            + (count == 0 ? [] : ["\(count) calls blocked a loop"])
    }
}

extension SimulationOutcome.Ending: CustomStringConvertible {
    package var description: String {
        switch self {
        case .finished: "finished"
        case .idle: "deadlock"
        case .violated(let reason): reason
        case .timeLimit: "time limit reached"
        case .stepLimit: "step limit reached"
        case .escaped(let jobs): "\(jobs) jobs escaped the simulator"
        case .reusedNonces(let count): "\(count) encryptions reused a key and nonce"
        case .terminated(let node, let status, let reason):
            "\(node) exited with status \(status): \(reason)"
        }
    }
}
