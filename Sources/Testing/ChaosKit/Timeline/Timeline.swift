import IORuntime
import Primitives
import Synchronization

/// Records when a scenario's faults struck and how long its operations took, for the `Watcher`.
package final class Timeline: Sendable {
    private let loop: any EventLoop
    private let start: Instant
    private let state = Mutex(TimelineRecord())

    init(on loop: any EventLoop) {
        self.loop = loop
        self.start = loop.now
    }

    /// The time since the cluster was created.
    var elapsed: Duration { self.loop.now - self.start }

    var record: TimelineRecord { self.state.withLock { $0 } }

    /// Records a fault that has struck: just now, or from `began` until now.
    package func fault(_ summary: String, since began: Instant? = nil) {
        let now = self.elapsed
        let time = min(began.map { $0 - self.start } ?? now, now)...now
        self.state.withLock { $0.add(fault: summary, during: time) }
    }

    /// Records a read or a write that has just ended.
    package func operation(since began: Instant, succeeded: Bool) {
        let (now, latency) = (self.elapsed, self.loop.now - began)
        self.state.withLock { $0.addOperation(endingAt: now, after: latency, succeeded: succeeded) }
    }
}
