import Primitives

/// The steps that are planned or running.
struct Schedule {
    /// While steps are queued, planning takes at most one part in this many of the time.
    private static let planShare = 15

    var queues: [JobLane: Fifo<Step>] = [:]
    /// The number of running jobs.
    var running: [JobLane: Int] = [:]
    /// The entries of the running jobs.
    var busy: Set<EntryID> = []
    /// The local changes that the last plan couldn't send.
    var readOnly: [EntryID] = []
    /// The local deletions that awaited approval after the last plan.
    var deletions: [EntryID] = []
    var busyFiles = BusyFiles()
    /// The intents of the job that is being put together.
    var batch: [Intent] = []
    /// The jobs that wait for the commit of their intents.
    var jobs: [(lane: JobLane, intents: [Intent])] = []
    var maxBatchItems = Int.max
    /// The smallest upload that has just been refused for lack of space.
    var overQuota: [JobLane: (sizeBytes: UInt64, error: ItemError)] = [:]
    /// Whether the current round has changed something that the plan doesn't reflect.
    var isOutdated = false
    private(set) var isFirstRound = true
    private(set) var plannedAt = Instant(nanoseconds: 0)
    private(set) var nextPlan = Instant(nanoseconds: 0)

    var isEmpty: Bool { self.queues.values.allSatisfy(\.isEmpty) }

    /// Returns whether to plan again. A large plan is costly, so its queues are worked off first.
    func isPlanDue(at now: Instant) -> Bool { self.isEmpty || now >= self.nextPlan }

    mutating func didPlan(from start: Instant, to end: Instant) {
        self.plannedAt = start
        self.isFirstRound = false
        self.busyFiles.prune(at: start)
        self.nextPlan = start + (end - start) * Self.planShare
    }
}
