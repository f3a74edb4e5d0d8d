import Synchronization

/// Counts jobs that other threads tried to enqueue, which means that a task has escaped the
/// simulator. It is thread-safe, unlike the rest of this module.
final class ForeignJobs: Sendable {
    private let jobCount = Atomic<Int>(0)
    var count: Int { self.jobCount.load(ordering: .acquiring) }
    func add() { self.jobCount.wrappingAdd(1, ordering: .releasing) }
}
