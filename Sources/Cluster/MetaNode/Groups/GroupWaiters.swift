import Catalog
import ClusterClient
import Consensus
import Primitives

/// The callers that wait for one group's proposals and reads.
struct GroupWaiters {
    /// Proposals that the replica has not accepted yet, by request ID.
    private var proposing: [UInt64: ProposedBatch] = [:]
    /// Proposals in the log, by index. Each completes when its index is applied.
    private var inLog: [LogIndex: (term: Term, batch: ProposedBatch)] = [:]
    /// Reads that wait for a read index, by request ID.
    private var reading: [UInt64: ReadWaiter] = [:]
    /// Reads that wait for their index to be applied.
    private var awaitingApply: [(index: LogIndex, waiter: ReadWaiter)] = []

    // MARK: Proposals

    /// Registers a batch that was passed to the replica.
    mutating func proposed(_ batch: ProposedBatch, requestID: UInt64) {
        self.proposing[requestID] = batch
    }

    /// Records that the replica appended or refused a proposal.
    mutating func take(_ answer: ProposalResult) {
        guard var batch = self.proposing.removeValue(forKey: answer.requestID) else { return }
        switch answer.outcome {
        case .appended(let term, let first):
            // A leader that was deposed, lost part of its log and was re-elected can reuse an
            // index. Another leader may still commit the old entry, so its outcome is unknown.
            self.inLog[first]?.batch.answerAll(nil)
            self.inLog[first] = (term, batch)
        case .refused(let refusal):
            batch.answerAll(.refused(GroupRefusal(refusal)))
        }
    }

    /// Completes the proposal at an applied index. If the entry there is from another term, the
    /// proposal can never be applied and is refused.
    mutating func decide(_ outcome: AppliedRun.Outcome, leader: NodeID?) {
        guard let proposed = self.inLog.removeValue(forKey: outcome.index) else { return }
        var batch = proposed.batch
        guard proposed.term == outcome.term else {
            batch.answerAll(.refused(.notLeader(hint: leader)))
            return
        }
        for waiter in batch.waiters {
            let applied = AppliedCommands(
                at: outcome.index, results: waiter.results, cost: waiter.cost)
            waiter.reply?.send(.answer(applied))
        }
    }

    /// Completes all proposals with an unknown outcome.
    mutating func endProposals() {
        for requestID in self.proposing.keys.sorted() { self.proposing[requestID]?.answerAll(nil) }
        for index in self.inLog.keys.sorted() { self.inLog[index]?.batch.answerAll(nil) }
        self.proposing = [:]
        self.inLog = [:]
    }

    // MARK: Reads

    /// Registers a read that waits for a read index.
    mutating func asked(_ waiter: ReadWaiter) { self.reading[waiter.requestID] = waiter }

    mutating func take(_ answer: ReadIndexResult, applied: LogIndex) {
        guard let waiter = self.reading.removeValue(forKey: answer.requestID) else { return }
        switch answer.outcome {
        case .ready(let index) where !waiter.isAppliedFirst:
            waiter.answer.resume(returning: .success(index))
        case .ready(let index) where index <= applied:
            waiter.answer.resume(returning: .success(applied))
        case .ready(let index):
            self.awaitingApply.append((index, waiter))
        case .refused(let refusal):
            waiter.answer.resume(returning: .failure(GroupRefusal(refusal)))
        }
    }

    /// Completes the reads whose index has been applied.
    mutating func answerReads(applied: LogIndex) {
        guard !self.awaitingApply.isEmpty else { return }
        var waiting: [(index: LogIndex, waiter: ReadWaiter)] = []
        for (index, waiter) in self.awaitingApply {
            if index <= applied {
                waiter.answer.resume(returning: .success(applied))
            } else {
                waiting.append((index, waiter))
            }
        }
        self.awaitingApply = waiting
    }

    // MARK: Cancellation

    /// Cancels one wait. A command that is already in the log may still be applied.
    mutating func giveUp(_ requestID: UInt64) {
        if let waiter = self.reading.removeValue(forKey: requestID) {
            waiter.answer.resume(returning: .failure(.timedOut))
        }
        if let place = self.awaitingApply.firstIndex(where: { $0.waiter.requestID == requestID }) {
            let (_, waiter) = self.awaitingApply.remove(at: place)
            waiter.answer.resume(returning: .failure(.timedOut))
        }
        for index in self.inLog.keys.sorted() { self.inLog[index]?.batch.giveUp(requestID) }
    }

    /// Cancels all waits: proposals get an unknown outcome, and reads time out.
    mutating func giveUpAll() {
        self.endProposals()
        let readers =
            self.reading.keys.sorted().compactMap { self.reading[$0] }
            + self.awaitingApply.map(\.waiter)
        for waiter in readers { waiter.answer.resume(returning: .failure(.timedOut)) }
        self.reading = [:]
        self.awaitingApply = []
    }
}

/// Commands that share one entry, and the callers that proposed them.
struct ProposedBatch {
    struct Waiter {
        let requestID: UInt64
        /// What the commands yielded when they were evaluated.
        let results: [CommandResult]
        let cost: Int
        /// `nil` once it has been answered.
        var reply: ProposalReply?
    }
    var waiters: [Waiter]

    /// Resumes all callers with the same answer. `nil` means that the outcome is unknown.
    mutating func answerAll(_ answer: ProposeResponse?) {
        for position in self.waiters.indices { self.waiters[position].reply.take()?.send(answer) }
    }

    mutating func giveUp(_ requestID: UInt64) {
        for position in self.waiters.indices where self.waiters[position].requestID == requestID {
            self.waiters[position].reply.take()?.send(nil)
        }
    }
}

struct ReadWaiter {
    let requestID: UInt64
    /// Whether to wait until this replica has applied the read index.
    let isAppliedFirst: Bool
    let answer: UnsafeContinuation<Result<LogIndex, GroupRefusal>, Never>
}

extension GroupRefusal {
    init(_ refusal: RaftRefusal) {
        switch refusal {
        case .notLeader(let hint): self = .notLeader(hint: hint)
        case .transferringLeadership(let node): self = .notLeader(hint: node)
        case .overloaded, .changing: self = .overloaded
        case .tooLarge, .malformedConfiguration: self = .overloaded
        }
    }
}
