import Consensus
import Primitives
import Testing

struct LeaderTests {
    @Test func `an entry of an earlier term is not committed by counting replicas`() {
        // Raft paper §5.4.2 and figure 8.
        var bench = Bench(voters: 5, term: 3, entryTerms: [1, 2])
        bench.lead()
        bench.accept(2, from: 2)
        bench.accept(2, from: 3)
        bench.accept(2, from: 4)
        #expect(bench.replica.commit == .zero)
        bench.accept(3, from: 2)
        #expect(bench.replica.commit == .zero)
        bench.accept(3, from: 3)
        #expect(bench.replica.commit == LogIndex(3))
    }

    @Test func `a leader replicates in parallel with its write, and counts itself afterwards`() {
        // Thesis §10.2.1.
        var bench = Bench()
        bench.lead()
        bench.accept(1, from: 2)
        bench.settle()
        bench.replica.step(.propose(payloads: [[1], [2]], requestID: 9))
        let effects = bench.replica.drain()

        #expect(
            effects.proposals.map(\.outcome) == [.appended(term: Term(1), first: LogIndex(2))])
        #expect(effects.appends(to: 2).map(\.last) == [LogIndex(3)])
        #expect(effects.write?.entries.map(\.index) == [LogIndex(2), LogIndex(3)])
        #expect(effects.write?.messages == [])

        bench.accept(3, from: 2)
        #expect(
            bench.replica.commit == LogIndex(1), "only one of three until the local write completes"
        )
        bench.settle()
        bench.replica.step(.persisted(WriteToken(number: .max)))
        #expect(bench.replica.commit == LogIndex(3))
    }

    @Test func `followers can commit an entry, but the leader applies it only once persisted`() {
        var bench = Bench()
        bench.lead()
        bench.replica.step(.propose(payloads: [[1]], requestID: 1))
        let write = bench.replica.drain().write
        bench.accept(2, from: 2)
        bench.accept(2, from: 3)
        #expect(bench.replica.commit == LogIndex(2))
        #expect(bench.replica.drain().apply.map(\.index) == [LogIndex(1)])
        bench.replica.step(.persisted(WriteToken(number: write?.token.number ?? 0)))
        #expect(bench.replica.drain().apply.map(\.index) == [LogIndex(2)])
    }

    @Test func `a large backlog follows the probes, instead of being repeated in each`() {
        var bench = Bench()
        bench.lead()
        let payloads = [[UInt8]](repeating: [UInt8](repeating: 0, count: 1000), count: 40)
        bench.replica.step(.propose(payloads: payloads, requestID: 1))
        bench.settle()
        for _ in 0..<3 {
            bench.tick(2)
            bench.answer(from: 2)
            #expect(bench.settle().appends(to: 2).map(\.entries.count) == [0])
        }
        bench.accept(0, from: 2)
        #expect(bench.settle().appends(to: 2).map(\.entries.count) == [41])
    }

    @Test func `a proposal is refused with the reason`() {
        var bench = Bench { $0.maxUnappliedBytes = 2000 }
        bench.replica.step(.propose(payloads: [[1]], requestID: 1))
        bench.receive(
            .heartbeat(Heartbeat(commit: .zero, readPosition: 0)), from: 3, term: 1)
        bench.replica.step(.propose(payloads: [[1]], requestID: 2))
        #expect(
            bench.settle().proposals.map(\.outcome) == [
                .refused(.notLeader(hint: nil)), .refused(.notLeader(hint: NodeID(3))),
            ])

        bench.lead()
        let large = [UInt8](repeating: 0, count: 1000)
        bench.replica.step(.propose(payloads: [large + [0]], requestID: 3))
        bench.replica.step(.propose(payloads: [large], requestID: 4))
        bench.replica.step(.propose(payloads: [large], requestID: 5))
        bench.replica.step(.transferLeadership(to: NodeID(2)))
        bench.answer(from: 2)
        bench.replica.step(.propose(payloads: [[1]], requestID: 6))
        #expect(
            bench.settle().proposals.map(\.outcome) == [
                .refused(.tooLarge(limitBytes: 1000)),
                .appended(term: Term(2), first: LogIndex(2)),
                .refused(.overloaded),
                .refused(.transferringLeadership(to: NodeID(2))),
            ])
    }

    @Test func `a leader accepts proposals until the transfer target agrees`() {
        var bench = Bench()
        bench.lead()
        bench.accept(1, from: 2)
        bench.settle()
        bench.answer(from: 2)
        bench.replica.step(.transferLeadership(to: NodeID(2)))
        bench.replica.step(.propose(payloads: [[1]], requestID: 1))
        let asked = bench.settle()
        #expect(
            asked.heartbeats.map(\.message.body) == [
                .heartbeat(
                    Heartbeat(
                        commit: LogIndex(1), chain: bench.replica.chain(at: LogIndex(1)),
                        readPosition: 0, isUrgent: true))
            ])
        #expect(!asked.allMessages.contains(.timeoutNow), "an earlier response is not enough")
        #expect(asked.proposals.map(\.outcome) == [.appended(term: Term(1), first: LogIndex(2))])

        bench.accept(2, from: 2)
        bench.answer(from: 2)
        bench.replica.step(.propose(payloads: [[1]], requestID: 2))
        let transferringLeadership = bench.settle()
        #expect(transferringLeadership.allMessages.contains(.timeoutNow))
        #expect(
            transferringLeadership.proposals.map(\.outcome) == [
                .refused(.transferringLeadership(to: NodeID(2)))
            ])
    }

    @Test(arguments: [false, true])
    func `a transfer is aborted when its target declines`(hasBegun: Bool) {
        var bench = Bench()
        bench.lead()
        bench.accept(1, from: 2)
        bench.replica.step(.transferLeadership(to: NodeID(2)))
        if hasBegun { bench.answer(from: 2) }
        bench.answer(mayTakeOver: false, from: 2)
        // Later responses don't revive the transfer.
        bench.answer(from: 3)
        bench.answer(from: 2)
        bench.replica.step(.propose(payloads: [[1]], requestID: 1))
        #expect(
            bench.settle().proposals.map(\.outcome) == [
                .appended(term: Term(1), first: LogIndex(2))
            ])
        #expect(bench.replica.status.peers.map(\.mayTakeOver) == [true, true])
    }

    @Test func `a follower reports whether it would take over, and otherwise declines`() {
        var bench = Bench(node: 2)
        for (candidacy, mayTakeOver) in [
            (Candidacy.eager, true), (.reluctant, false), (.barred, false),
        ] {
            let says = RaftMessage.Body.heartbeatResponse(
                HeartbeatResponse(readPosition: 0, mayTakeOver: mayTakeOver))
            bench.replica.step(.candidacy(candidacy))
            bench.receive(
                .heartbeat(Heartbeat(commit: .zero, readPosition: 0)), from: 1, term: 1)
            #expect(bench.settle().allMessages == [says])
            guard !mayTakeOver else { continue }
            bench.receive(.timeoutNow, from: 1, term: 1)
            #expect(bench.settle().allMessages == [says])
        }
        bench.replica.step(.candidacy(.eager))
        bench.replica.loseState()
        bench.receive(.timeoutNow, from: 1, term: 1)
        #expect(
            bench.settle().allMessages == [
                .heartbeatResponse(HeartbeatResponse(readPosition: 0, mayTakeOver: false))
            ])
    }

    /// Repeated transfer requests and quorum checks must not extend it.
    @Test func `a stalled transfer is aborted after an election timeout`() {
        var bench = Bench()
        bench.lead()
        bench.accept(1, from: 3)
        bench.settle()
        func transfer() {
            bench.replica.step(.transferLeadership(to: NodeID(2)))
            bench.answer(from: 2)
        }
        transfer()
        for _ in 0..<9 {
            bench.tick(1)
            transfer()
        }
        bench.replica.step(.propose(payloads: [[1]], requestID: 1))
        #expect(bench.replica.ticksUntilDue == 1)
        bench.tick(1)
        bench.replica.step(.propose(payloads: [[1]], requestID: 2))
        #expect(
            bench.replica.drain().proposals.map(\.outcome) == [
                .refused(.transferringLeadership(to: NodeID(2))),
                .appended(term: Term(1), first: LogIndex(2)),
            ])
    }

    @Test func `a leader with a pending transfer still steps down without a quorum`() {
        var bench = Bench()
        bench.lead()
        for _ in 0..<20 {
            bench.replica.step(.transferLeadership(to: NodeID(2)))
            bench.tick(1)
        }
        #expect(bench.replica.role == .follower)
    }

    @Test func `a probed follower gets one append, a replicating one a full window`() {
        var bench = Bench {
            $0.maxInflightAppends = 3
            $0.maxAppendBytes = 50
        }
        bench.lead()
        bench.accept(1, from: 2)
        bench.settle()
        bench.replica.step(.propose(payloads: Array(repeating: [7], count: 10), requestID: 1))
        let effects = bench.replica.drain()
        #expect(effects.appends(to: 2).map(\.last) == [2, 3, 4].map { LogIndex($0) })
        #expect(effects.appends(to: 3).isEmpty, "its probe is still in flight")
        bench.accept(3, from: 2)
        #expect(
            bench.replica.drain().appends(to: 2).map(\.last) == [5, 6].map { LogIndex($0) })
    }

    @Test func `a duplicate rejection is ignored`() {
        var bench = Bench(term: 1, entryTerms: [1, 1, 1, 1])
        bench.lead()
        let refusal = RaftMessage.Body.appendRejected(
            AppendRejected(
                previous: LogIndex(4), hint: LogPosition(term: Term(1), index: LogIndex(2))))
        bench.receive(refusal, from: 2, term: 2)
        #expect(bench.replica.drain().appends(to: 2).map(\.previous.index) == [LogIndex(2)])
        bench.receive(refusal, from: 2, term: 2)
        #expect(bench.replica.drain().appends(to: 2).isEmpty)
    }

    @Test func `the window also limits bytes`() {
        var bench = Bench {
            $0.maxInflightBytes = 1500
            $0.maxAppendBytes = 100
        }
        bench.lead()
        bench.accept(1, from: 2)
        bench.settle()
        let payload = [UInt8](repeating: 1, count: 800)
        bench.replica.step(.propose(payloads: Array(repeating: payload, count: 5), requestID: 1))
        #expect(bench.replica.drain().appends(to: 2).map(\.last) == [2, 3].map { LogIndex($0) })
    }

    @Test func `a failed load is retried only after a heartbeat`() {
        var bench = Bench { $0.maxCachedBytes = 1 }
        bench.lead()
        bench.accept(1, from: 2)
        for index in 2...4 {
            bench.replica.step(.propose(payloads: [[UInt8(index)]], requestID: 1))
            bench.settle()
            bench.accept(UInt64(index), from: 2)
            bench.settle()
            bench.replica.step(.applied(through: bench.replica.commit))
        }
        let refusal = RaftMessage.Body.appendRejected(
            AppendRejected(previous: .zero, hint: .zero))
        bench.receive(refusal, from: 3, term: 1)
        let load = LoadRequest(
            peer: NodeID(3), from: LogIndex(1), through: LogIndex(4), limitBytes: 1 << 20)
        #expect(bench.replica.drain().loads == [load])
        #expect(bench.replica.drain().loads == [], "one at a time")

        bench.replica.step(
            .loaded(LoadedEntries(peer: NodeID(3), from: LogIndex(1), outcome: .failed)))
        #expect(bench.replica.drain().loads == [])
        bench.tick(2)
        bench.receive(
            .heartbeatResponse(HeartbeatResponse(readPosition: 0, mayTakeOver: true)), from: 3,
            term: 1)
        #expect(bench.replica.drain().loads == [load])
    }

    @Test func `corrupt entries from storage are not replicated`() {
        var bench = Bench { $0.maxCachedBytes = 1 }
        bench.lead()
        bench.accept(1, from: 2)
        bench.settle()
        bench.replica.step(.applied(through: LogIndex(1)))
        bench.receive(
            .appendRejected(AppendRejected(previous: .zero, hint: .zero)), from: 3, term: 1)
        #expect(bench.replica.drain().loads.count == 1)
        let forged = Bench.entries([1]).map {
            Entry(term: $0.term, index: $0.index, kind: .noop, payload: [], chain: $0.chain)
        }
        bench.replica.step(
            .loaded(
                LoadedEntries(
                    peer: NodeID(3), from: LogIndex(1),
                    outcome: .entries(previous: .zero, forged))))
        let effects = bench.replica.drain()
        #expect(effects.errors == [.damagedStorage(after: .zero)])
        #expect(effects.appends(to: 3).isEmpty)
    }

    @Test func `reads over the limit are refused, and the others share a round`() {
        var bench = Bench { $0.maxWaitingReads = 2 }
        bench.lead()
        bench.accept(1, from: 2)
        bench.settle()
        for requestID in 1...3 { bench.replica.step(.readIndex(requestID: UInt64(requestID))) }
        let effects = bench.replica.drain()
        #expect(effects.reads.map(\.requestID) == [3])
        #expect(effects.reads.map(\.outcome) == [.refused(.overloaded)])
        #expect(effects.heartbeats.map(\.to) == [NodeID(2), NodeID(3)])

        bench.receive(
            .heartbeatResponse(HeartbeatResponse(readPosition: 1, mayTakeOver: true)), from: 2,
            term: 1)
        let answers = bench.replica.drain().reads
        #expect(answers.map(\.requestID) == [1, 2])
        #expect(answers.allSatisfy { $0.outcome == .ready(LogIndex(1)) })
    }

    @Test func `a leader that steps down refuses its pending reads`() {
        var bench = Bench()
        bench.lead()
        bench.replica.step(.readIndex(requestID: 1))
        bench.settle()
        bench.accept(1, from: 2)
        bench.settle()
        bench.replica.step(.readIndex(requestID: 2))
        bench.receive(
            .heartbeat(Heartbeat(commit: .zero, readPosition: 0)), from: 3, term: 2)
        let answers = bench.replica.drain().reads
        #expect(answers.map(\.requestID) == [1, 2])
        #expect(answers.allSatisfy { $0.outcome == .refused(.notLeader(hint: NodeID(3))) })
    }

    @Test func `read confirmations from another term do not count`() {
        var bench = Bench()
        bench.lead()
        bench.accept(1, from: 2)
        bench.settle()
        bench.replica.step(.readIndex(requestID: 1))
        bench.settle()
        bench.receive(
            .heartbeatResponse(HeartbeatResponse(readPosition: 1, mayTakeOver: true)), from: 2,
            term: 0)
        #expect(bench.replica.drain().reads.isEmpty)
    }
}
