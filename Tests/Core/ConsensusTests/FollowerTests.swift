import Consensus
import Primitives
import Testing
import Wire

struct FollowerTests {
    @Test func `a late write acknowledgement does not count for a replaced entry`() {
        // The append ABA race: index 2 holds an entry of term 1, then one of term 2, then the first
        // again, and only the first write is durable.
        var bench = Bench(term: 1, entryTerms: [1])
        let first = Bench.entries([1])
        let old = Bench.entries([1], after: first[0].anchor, text: "old")
        let new = Bench.entries([2], after: first[0].anchor, text: "new")

        var writes: [LogWrite] = []
        for (term, entries) in [(1, old), (2, new), (3, old)] as [(UInt64, [Entry])] {
            bench.append(entries, after: first[0].anchor, term: term)
            if let write = bench.replica.drain().write { writes.append(write) }
        }
        #expect(writes.count == 3)

        bench.replica.step(.persisted(writes[0].token))
        #expect(bench.replica.status.persisted == LogIndex(1))
        bench.replica.step(.persisted(writes[1].token))
        #expect(bench.replica.status.persisted == LogIndex(1))
        bench.replica.step(.persisted(writes[2].token))
        #expect(bench.replica.status.persisted == LogIndex(2))
    }

    @Test func `a token covers all earlier writes, and a stale token changes nothing`() {
        var bench = Bench(term: 1)
        let entries = Bench.entries([1, 1])
        bench.append([entries[0]], term: 1)
        let first = bench.replica.drain().write
        bench.append([entries[1]], after: entries[0].anchor, term: 1)
        let second = bench.replica.drain().write
        bench.replica.step(.persisted(WriteToken(number: second?.token.number ?? 0)))
        #expect(bench.replica.status.persisted == LogIndex(2))
        bench.replica.step(.persisted(WriteToken(number: first?.token.number ?? 0)))
        #expect(bench.replica.status.persisted == LogIndex(2))
    }

    @Test func `a delayed append does not truncate later entries`() {
        var bench = Bench(term: 1)
        let entries = Bench.entries([1, 1, 1])
        bench.append(entries, term: 1)
        bench.settle()
        bench.append([entries[0]], term: 1)
        let effects = bench.replica.drain()
        #expect(bench.replica.status.last.index == LogIndex(3))
        #expect(effects.write == nil)
        #expect(effects.allMessages == [.appendAccepted(AppendAccepted(match: LogIndex(1)))])
    }

    @Test func `acknowledgements wait for the write, even for a duplicate append`() {
        var bench = Bench(term: 1)
        let entries = Bench.entries([1])
        let accepted = RaftMessage.Body.appendAccepted(AppendAccepted(match: LogIndex(1)))
        bench.append(entries, term: 1)
        let write = bench.replica.drain().write
        #expect(write?.entries == entries)
        #expect(write?.messages.map(\.message.body) == [accepted])

        bench.append(entries, term: 1)
        let again = bench.replica.drain()
        #expect(again.messages.isEmpty)
        #expect(again.write?.isEmpty == true)
        #expect(again.write?.messages.map(\.message.body) == [accepted])
    }

    @Test func `the commit index does not pass the end of the append`() {
        // The log may hold entries beyond the append that the leader does not have (thesis §3.5).
        var bench = Bench(term: 1, entryTerms: [1, 1, 1])
        bench.append([], after: Bench.entries([1])[0].anchor, commit: 3, term: 2)
        #expect(bench.replica.commit == LogIndex(1))
    }

    @Test func `a rejection names the last position at which the logs may match`() {
        var bench = Bench(term: 6, entryTerms: [1, 1, 4, 4, 5, 5])
        let previous = LogAnchor(
            position: LogPosition(term: Term(4), index: LogIndex(6)), chain: 0)
        bench.append([], after: previous, term: 6)
        #expect(
            bench.replica.drain().allMessages == [
                .appendRejected(
                    AppendRejected(
                        previous: LogIndex(6),
                        hint: LogPosition(term: Term(4), index: LogIndex(4))))
            ])
    }

    @Test func `a vote survives a restart, and is not given twice`() {
        let request = VoteRequest(
            last: LogPosition(term: Term(9), index: LogIndex(9)), isTransfer: false)
        var bench = Bench(term: 4, vote: 2)
        bench.receive(.voteRequest(request), from: 3, term: 4)
        #expect(bench.settle().allMessages == [.voteResponse(VoteResponse(granted: false))])
        bench.receive(.voteRequest(request), from: 2, term: 4)
        #expect(bench.settle().allMessages == [.voteResponse(VoteResponse(granted: true))])
        bench.receive(.voteRequest(request), from: 3, term: 5)
        let effects = bench.replica.drain()
        #expect(
            effects.write?.hardState
                == HardState(term: Term(5), vote: NodeID(3), commit: .zero))
        #expect(effects.messages.isEmpty)
        #expect(
            effects.write?.messages.map(\.message.body)
                == [.voteResponse(VoteResponse(granted: true))])
    }

    @Test(arguments: [
        (LogPosition(term: Term(2), index: LogIndex(3)), true),
        (LogPosition(term: Term(2), index: LogIndex(2)), false),
        (LogPosition(term: Term(1), index: LogIndex(9)), false),
        (LogPosition(term: Term(3), index: LogIndex(1)), true),
    ])
    func `only a log that is at least as up to date gets the vote`(
        last: LogPosition, granted: Bool
    ) {
        var bench = Bench(term: 3, entryTerms: [1, 1, 2])
        bench.receive(
            .voteRequest(VoteRequest(last: last, isTransfer: false)), from: 2, term: 4)
        #expect(
            bench.replica.drain().allMessages == [.voteResponse(VoteResponse(granted: granted))])
    }

    @Test func `a pre-vote request changes no state`() {
        var bench = Bench(term: 3)
        let request = VoteRequest(last: .zero, isTransfer: false)
        bench.receive(.preVoteRequest(request), from: 2, term: 8)
        let effects = bench.replica.drain()
        #expect(bench.replica.term == Term(3))
        #expect(effects.write == nil)
        #expect(
            effects.allMessages
                == [.preVoteResponse(PreVoteResponse(campaignTerm: Term(9), granted: true))])
    }

    @Test func `a follower with an active leader votes only in a leadership transfer`() {
        var bench = Bench(term: 3)
        bench.receive(.heartbeat(Heartbeat(commit: .zero, readPosition: 0)), from: 2, term: 3)
        bench.settle()
        let request = VoteRequest(last: .zero, isTransfer: false)
        bench.receive(.preVoteRequest(request), from: 3, term: 3)
        bench.receive(.voteRequest(request), from: 3, term: 9)
        #expect(bench.replica.drain().isEmpty)
        #expect(bench.replica.term == Term(3))
        bench.receive(
            .voteRequest(VoteRequest(last: .zero, isTransfer: true)), from: 3, term: 9)
        #expect(bench.replica.drain().allMessages == [.voteResponse(VoteResponse(granted: true))])
    }

    /// The follower acknowledged the replacement, and was restored before that was committed.
    @Test(arguments: [true, false])
    func `a replaced entry that returns is neither committed nor corrupt`(hasChain: Bool) {
        var bench = Bench(term: 2, commit: 1, entryTerms: [1, 1])
        let chain = hasChain ? Bench.entries([1, 2])[1].chain : nil
        let heartbeat = Heartbeat(commit: LogIndex(2), chain: chain, readPosition: 0)
        bench.receive(.heartbeat(heartbeat), from: 2, term: 2)
        #expect(bench.settle().errors.isEmpty)
        #expect(bench.replica.commit == LogIndex(1))
        #expect(bench.replica.isRecovering == hasChain)
    }

    @Test func `forgetting a node other than the leader changes nothing`() {
        var bench = Bench(term: 3)
        bench.receive(.heartbeat(Heartbeat(commit: .zero, readPosition: 0)), from: 2, term: 3)
        bench.settle()
        bench.replica.step(.forgetLeader(NodeID(3)))
        #expect(bench.replica.leader == NodeID(2))
        bench.replica.step(.forgetLeader(NodeID(2)))
        bench.tick(3)
        #expect(bench.replica.role == .preCandidate)
    }

    @Test func `a restarted replica emits its unapplied committed entries in bounded batches`() {
        var bench = Bench(term: 1, commit: 5, entryTerms: [1, 1, 1, 1, 1, 1], applied: 1) {
            $0.maxApplyingBytes = 66
        }
        #expect(bench.replica.drain().apply.map(\.index) == [2, 3].map { LogIndex($0) })
        #expect(bench.replica.drain().apply.isEmpty)
        bench.replica.step(.applied(through: LogIndex(2)))
        #expect(bench.replica.drain().apply.map(\.index) == [LogIndex(4)])
        bench.replica.step(.applied(through: LogIndex(4)))
        #expect(bench.replica.drain().apply.map(\.index) == [LogIndex(5)])
    }

    @Test func `a follower drops appends while its apply backlog is too large`() {
        var bench = Bench(term: 1) { $0.maxUnappliedBytes = 2000 }
        let large = String(repeating: "x", count: 900)
        let entries = Bench.entries([1, 1, 1, 1], text: large)
        bench.append(Array(entries[..<3]), commit: 3, term: 1)
        bench.settle()
        bench.append([entries[3]], after: entries[2].anchor, commit: 4, term: 1)
        #expect(bench.replica.status.last.index == LogIndex(3))
        bench.settle()
        bench.replica.step(.applied(through: LogIndex(2)))
        bench.append([entries[3]], after: entries[2].anchor, commit: 4, term: 1)
        #expect(bench.replica.status.last.index == LogIndex(4))
    }

    @Test func `a different chain hash at the same position is an error`() {
        var bench = Bench(term: 1, entryTerms: [1])
        let other = Bench.entries([1], text: "other")[0]
        bench.append([], after: other.anchor, term: 1)
        let ours = Bench.entries([1])[0]
        let error = ReplicaError.diverged(
            at: ours.position, peer: NodeID(2), ours: ours.chain, theirs: other.chain)
        let effects = bench.replica.drain()
        #expect(effects.errors == [error])
        #expect(effects.allMessages.isEmpty)

        bench.append([other], term: 1)
        #expect(bench.replica.drain().errors == [error])
    }

    @Test func `entries with a wrong chain hash are rejected`() {
        var bench = Bench(term: 1)
        let entry = Bench.entries([1])[0]
        let forged = Entry(
            term: entry.term, index: entry.index, kind: entry.kind, payload: [0xFF],
            chain: entry.chain)
        bench.append([forged], term: 1)
        #expect(
            bench.replica.drain().errors
                == [.malformedEntries(from: NodeID(2), after: .zero)])
        #expect(bench.replica.status.last == .zero)
    }

    @Test func `committed entries are never replaced`() {
        var bench = Bench(term: 2, commit: 1, entryTerms: [1, 1])
        let other = Bench.entries([2], text: "other")[0]
        bench.append([other], term: 2)
        let (effects, ours) = (bench.replica.drain(), Bench.entries([1])[0])
        let error = ReplicaError.diverged(
            at: ours.position, peer: NodeID(2), ours: ours.chain, theirs: other.chain)
        #expect(effects.errors == [error])
        #expect(effects.allMessages.isEmpty, "the leader would count an entry that isn't here")
        #expect(bench.replica.status.last.index == LogIndex(2))
    }

    @Test(arguments: [(UInt64(5), false), (6, true)])
    func `a starting replica grants no vote that it may have forgotten`(
        term: UInt64, isGranted: Bool
    ) {
        var bench = Bench(term: 2)
        bench.replica.step(.started)
        let summary = LogSummary(committed: .zero, last: .zero, wantsReply: false)
        for voter: UInt32 in [2, 3] { bench.receive(.logSummary(summary), from: voter, term: 5) }
        bench.settle()
        let request = VoteRequest(last: .zero, isTransfer: false)
        bench.receive(.voteRequest(request), from: 3, term: term)
        #expect(bench.settle().allMessages == [.voteResponse(VoteResponse(granted: isGranted))])
    }

    @Test(arguments: [false, true])
    func `what a voter has committed is demanded until it starts over`(startsOver: Bool) {
        var bench = Bench(term: 2)
        bench.replica.step(.started)
        let end = LogPosition(term: Term(2), index: LogIndex(9))
        let empty = LogSummary(committed: .zero, last: .zero, wantsReply: false)
        let full = LogSummary(committed: end, last: end, wantsReply: false)
        bench.receive(.logSummary(full), from: 2, term: 2)
        bench.receive(.logSummary(empty), from: 3, term: 2)
        if startsOver { bench.receive(.logSummary(empty), from: 2, term: 2) }
        // The ends of the logs count only for a while.
        for _ in 0..<1_000 { bench.replica.step(.tick) }
        bench.settle()
        bench.receive(.voteRequest(VoteRequest(last: .zero, isTransfer: false)), from: 3, term: 3)
        #expect(bench.settle().allMessages == [.voteResponse(VoteResponse(granted: startsOver))])
    }

    @Test func `a snapshot is installed only if it is ahead of the log`() {
        let entries = Bench.entries([1, 1, 2])
        let bench = Bench(term: 2, vote: 2, commit: 1, entryTerms: [1, 1, 2], applied: 1)
        #expect(bench.replica.restart(installing: entries[0].anchor) == nil, "committed here")
        #expect(bench.replica.restart(installing: entries[2].anchor) == nil, "in the log")

        let later = Bench.entries([1, 1, 2, 2])[3].anchor
        let same = bench.replica.restart(installing: later)
        #expect(
            same?.hardState == HardState(term: Term(2), vote: NodeID(2), commit: LogIndex(4)))
        #expect(same?.log.entries == [])
        #expect(same?.log.truncated == later)

        let newer = Bench.entries([1, 3])[1].anchor
        let other = bench.replica.restart(installing: newer)
        #expect(other?.hardState == HardState(term: Term(3), vote: nil, commit: LogIndex(2)))
        #expect(other?.applied == LogIndex(2))
    }

    @Test func `a replica ignores its own messages`() {
        var bench = Bench(term: 2)
        bench.receive(.newerTerm, from: 1, term: 50)
        #expect(bench.replica.term == Term(2))
        #expect(bench.replica.drain().isEmpty)
    }

    @Test func `a replica follows a leader that is not in its configuration yet`() {
        var bench = Bench(term: 2)
        bench.append(Bench.entries([3]), from: 9, term: 3)
        #expect(bench.replica.leader == NodeID(9))
        let effects = bench.settle()
        #expect(
            effects.allMessages == [.appendAccepted(AppendAccepted(match: LogIndex(1)))])
    }

    @Test func `votes from non-voters are not counted`() {
        var bench = Bench(term: 2)
        bench.replica.step(.campaign)
        for stranger: UInt32 in 7...9 {
            bench.receive(
                .preVoteResponse(PreVoteResponse(campaignTerm: Term(3), granted: true)),
                from: stranger, term: 2)
        }
        #expect(bench.replica.role == .preCandidate)
    }

    @Test func `no message crashes a replica`() {
        var generator = SeededGenerator(seed: 5)
        var bench = Bench(term: 2, entryTerms: [1, 1, 2])
        var handled = 0
        for round in 0..<20_000 {
            if round % 500 == 0 {
                bench = Bench(term: 2, entryTerms: [1, 1, 2])
                if round % 1000 == 0 { bench.lead() }
            }
            let body = Self.anyBody(&generator)
            bench.receive(
                body, from: UInt32(generator.next() % 5),
                term: bench.replica.term.rawValue &+ generator.next() % 3 &- 1)
            bench.tick(Int(generator.next() % 2))
            if !bench.settle().isEmpty { handled += 1 }
        }
        #expect(handled > 2000)
    }

    private static func anyBody(_ generator: inout SeededGenerator) -> RaftMessage.Body {
        func small() -> UInt64 { generator.next() % 6 }
        func index() -> LogIndex { LogIndex(small() == 0 ? 1 << 61 : small()) }
        func position() -> LogPosition { LogPosition(term: Term(small()), index: index()) }
        let flag = small() < 3
        switch generator.next() % 12 {
        case 0: return .preVoteRequest(VoteRequest(last: position(), isTransfer: flag))
        case 1: return .preVoteResponse(PreVoteResponse(campaignTerm: Term(small()), granted: flag))
        case 2: return .voteRequest(VoteRequest(last: position(), isTransfer: flag))
        case 3: return .voteResponse(VoteResponse(granted: flag))
        case 4, 5:
            let known = Bench.entries([1, 1, 2])
            let previous = flag ? known[Int(small() % 3)].anchor : .zero
            let terms = (0..<small()).map { _ in small() + 1 }.sorted()
            let entries = Bench.entries(terms, after: previous)
            return .append(Append(previous: previous, entries: entries, commit: index()))
        case 6: return .appendAccepted(AppendAccepted(match: index()))
        case 7: return .appendRejected(AppendRejected(previous: index(), hint: position()))
        case 8: return .heartbeat(Heartbeat(commit: index(), readPosition: small()))
        case 9:
            return .heartbeatResponse(HeartbeatResponse(readPosition: small(), mayTakeOver: flag))
        case 10:
            let anchor = LogAnchor(position: position(), chain: small())
            return .snapshotOffer(SnapshotOffer(snapshot: SnapshotID(small()), anchor: anchor))
        default: return flag ? .timeoutNow : .newerTerm
        }
    }
}
