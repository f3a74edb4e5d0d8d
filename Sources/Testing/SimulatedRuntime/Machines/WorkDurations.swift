import IORuntime

/// How long a machine's jobs take, for tests of contention. By default, only its disk takes time,
/// and any number of jobs run at once.
package struct WorkDurations: Sendable {
    /// How long each job occupies a thread of its lane, which has as many as in production.
    package var lanes: [BlockingLane: Duration] = [:]
    /// How long a sandboxed process runs. If this is set, none fails.
    package var isolated: Duration?
}
