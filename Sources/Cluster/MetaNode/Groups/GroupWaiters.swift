import ClusterClient
import Consensus
import Primitives

/// The callers of one group that wait for a proposal or a read.
struct GroupWaiters {
    /// Proposals that the replica has not answered yet, by ticket.
    private var proposing: [UInt64: ProposedBatch] = [:]
    /// Proposals in the log, by index. Each is decided when its index is applied.
    private var inLog: [LogIndex: (term: Term, batch: ProposedBatch)] = [:]
    /// Reads that have no index yet, by ticket.
    private var reading: [UInt64: ReadWaiter] = [:]
    /// Reads that wait until this index is applied.
    private var awaitingApply: [(index: LogIndex, waiter: ReadWaiter)] = []

    // MARK: Proposals

    /// The batch was handed to the replica under this ticket.
    mutating func proposed(_ batch: ProposedBatch, ticket: UInt64) {
        self.proposing[ticket] = batch
    }

    /// The replica took a proposal into its log, or refused it.
    mutating func take(_ answer: ProposalAnswer) {
        guard var batch = self.proposing.removeValue(forKey: answer.ticket) else { return }
        switch answer.outcome {
        case .appended(let term, let first):
            // A leader that lost its place and a part of its log, and leads again, may come to an
            // index a second time. Its old entry there may still be committed by another leader.
            self.inLog[first]?.batch.answerAll(nil)
            self.inLog[first] = (term, batch)
        case .refused(let refusal):
            batch.answerAll(.refused(GroupRefusal(refusal)))
        }
    }

    /// An entry was applied. The callers that proposed it get its results. Callers that proposed
    /// another entry for the same index are refused, because that entry can never be applied.
    mutating func decide(_ outcome: AppliedRun.Outcome, leader: NodeID?) {
        guard let proposed = self.inLog.removeValue(forKey: outcome.index) else { return }
        var batch = proposed.batch
        guard proposed.term == outcome.term else {
            batch.answerAll(.refused(.notLeader(hint: leader)))
            return
        }
        guard outcome.results.count == batch.waiters.reduce(0, { $0 + $1.commandCount }) else {
            // The entry as a whole could not be read, so no caller's outcome is known.
            batch.answerAll(nil)
            return
        }
        var next = 0
        for waiter in batch.waiters {
            let results = outcome.results[next..<next + waiter.commandCount]
            next += waiter.commandCount
            waiter.answer?.resume(
                returning: .applied(at: outcome.index, results: Array(results)))
        }
    }

    /// Answers all proposals with nil: they may still be applied, but this replica may never see
    /// it.
    mutating func endProposals() {
        for ticket in self.proposing.keys.sorted() { self.proposing[ticket]?.answerAll(nil) }
        for index in self.inLog.keys.sorted() { self.inLog[index]?.batch.answerAll(nil) }
        self.proposing = [:]
        self.inLog = [:]
    }

    // MARK: Reads

    /// The replica was asked for a read index.
    mutating func asked(_ waiter: ReadWaiter) { self.reading[waiter.ticket] = waiter }

    mutating func take(_ answer: ReadAnswer, applied: LogIndex) {
        guard let waiter = self.reading.removeValue(forKey: answer.ticket) else { return }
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

    /// Answers the reads whose index is applied.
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

    // MARK: Giving up

    /// A caller gave up. Its command stays in the log if it is there, and may still be applied.
    mutating func giveUp(_ ticket: UInt64) {
        if let waiter = self.reading.removeValue(forKey: ticket) {
            waiter.answer.resume(returning: .failure(.tooLate))
        }
        if let place = self.awaitingApply.firstIndex(where: { $0.waiter.ticket == ticket }) {
            let (_, waiter) = self.awaitingApply.remove(at: place)
            waiter.answer.resume(returning: .failure(.tooLate))
        }
        let logged = self.inLog.first { _, proposed in
            proposed.batch.waiters.contains { $0.ticket == ticket }
        }
        if let (index, _) = logged { self.inLog[index]?.batch.giveUp(ticket) }
    }

    /// Ends every wait: proposals without an outcome, and reads as too late.
    mutating func giveUpAll() {
        self.endProposals()
        let readers =
            self.reading.keys.sorted().compactMap { self.reading[$0] }
            + self.awaitingApply.map(\.waiter)
        for waiter in readers { waiter.answer.resume(returning: .failure(.tooLate)) }
        self.reading = [:]
        self.awaitingApply = []
    }
}

/// Commands that share one entry, and the callers that proposed them.
struct ProposedBatch {
    struct Waiter {
        let ticket: UInt64
        let commandCount: Int
        /// Nil once the caller has its answer or has given up.
        var answer: UnsafeContinuation<ProposeAnswer?, Never>?
    }
    var waiters: [Waiter]

    /// Gives all callers the same answer. Nil: the outcome of their commands is unknown.
    mutating func answerAll(_ answer: ProposeAnswer?) {
        for position in self.waiters.indices {
            self.waiters[position].answer.take()?.resume(returning: answer)
        }
    }

    /// Ends one wait.
    mutating func giveUp(_ ticket: UInt64) {
        guard let position = self.waiters.firstIndex(where: { $0.ticket == ticket }) else { return }
        self.waiters[position].answer.take()?.resume(returning: nil)
    }
}

struct ReadWaiter {
    let ticket: UInt64
    /// Whether the caller is answered only once this replica has applied the index.
    let isAppliedFirst: Bool
    let answer: UnsafeContinuation<Result<LogIndex, GroupRefusal>, Never>
}

extension GroupRefusal: Error {}

extension GroupRefusal {
    init(_ refusal: Refusal) {
        switch refusal {
        case .notLeader(let hint): self = .notLeader(hint: hint)
        case .handingOver(let node): self = .notLeader(hint: node)
        case .overloaded, .changing: self = .overloaded
        case .tooLarge, .malformedConfiguration: self = .overloaded
        }
    }
}
