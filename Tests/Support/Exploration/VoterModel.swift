import Consensus
import Primitives
import RaftSimulation

/// Three Raft voters, of which node 1 or 2 loses entries. At first, node 1 leads, and all have its
/// first entry.
///
/// An event causes messages and writes, which cause others. Each in turn is delivered, lost (unless
/// it is a write), or delayed past any number of events. Then the next event occurs.
package final class VoterModel: Explorable {
    package enum Event: Int, CaseIterable, Sendable {
        case campaign, heartbeat, proposal, crash, delay
        /// A voter restarts without a suffix of its log, but knows where that ended.
        case damage
        /// A voter's disk is copied. Without this, there are copies of the first state.
        case snapshot
        /// A voter restarts with the copy of its disk, or with an empty one.
        case restore
    }

    /// A violation of what `RaftReplica` requires of its caller.
    package enum Bug: Sendable { case forgetRecoveryTarget, skipSurvey }

    package enum Choice {
        case deliver, lose, delay
        case release(Int)
        case input(Event, node: Int)
        case damage(node: Int, from: Int)
        case restore(node: Int, isEmpty: Bool)
    }

    package struct State: Hashable {
        /// Numbers of voters, by node ID.
        var voters = SIMD4<Int32>.zero
        var snapshots = SIMD4<Int32>.zero
        /// Numbers of arrivals.
        var queue: [Int32] = []
        var delayed: [Int32] = []
        var eventsLeft = SIMD8<Int8>.zero
        /// One bit for each term that has had a leader.
        var wonTerms = 0
        var committed: [Commit] = []
        var restored: Int?
        var hasLostCommit = false
    }

    struct Commit: Hashable {
        let chain: UInt64
        let term: Term
    }

    private struct Arrival: Hashable {
        let node: Int
        let input: ExploredVoter.Input
    }

    private let bounds: [Event: Int8]
    private let isLeaderAhead: Bool
    private let bug: Bug?
    private var voters = Numbering<ExploredVoter>()
    private var arrivals = Numbering<Arrival>()
    private var emptyVoters = SIMD4<Int32>.zero
    /// The result of each pair of a voter and an arrival that has occurred.
    private var results: [SIMD2<Int32>: (voter: Int32, caused: [Int32])] = [:]

    /// - Parameters:
    ///   - bounds: How often each event may occur. Any number of messages may be lost.
    ///   - isLeaderAhead: Whether node 1 starts with a second entry, which the others lack.
    package init(_ bounds: [Event: Int8], isLeaderAhead: Bool = false, bug: Bug? = nil) {
        (self.bounds, self.isLeaderAhead, self.bug) = (bounds, isLeaderAhead, bug)
        let all = (1...3).map { NodeID($0) }
        for (node, id) in zip(1..., all) {
            var settings = RaftSettings(node: id, voters: all, seed: 0)
            settings.heartbeatTicks = 1
            self.emptyVoters[node] = self.voters.number(of: ExploredVoter(TestNode(settings)))
        }
    }

    package func start() throws(Counterexample) -> State {
        var state = State(voters: self.emptyVoters)
        try self.step(1, .campaign, &state)
        while !state.queue.isEmpty { try self.apply(.deliver, to: &state) }
        if self.isLeaderAhead {
            try self.step(1, .propose, &state)
            try self.step(1, .sync, &state)
            state.queue = []
        }
        state.snapshots = state.voters
        for (event, count) in self.bounds { state.eventsLeft[event.rawValue] = count }
        return state
    }

    package func choices(in state: State) -> [Choice] {
        func may(_ event: Event) -> Bool { state.eventsLeft[event.rawValue] > 0 }
        if let next = state.queue.first {
            if case .sync = self.arrivals[next].input { return [.deliver, .delay] }
            return may(.delay) ? [.deliver, .lose, .delay] : [.deliver, .lose]
        }
        var choices = state.delayed.indices.map(Choice.release)
        for node in 1...3 {
            let voter = self.voters[state.voters[node]]
            var events: [Event] = [.campaign, .crash]
            if voter.isLeader { events += [.heartbeat, .proposal] }
            if node < 3, may(.restore) {
                events.append(.snapshot)
                choices += [false, true].map { .restore(node: node, isEmpty: $0) }
            }
            if node < 3, may(.damage) {
                choices += voter.stored.indices.map { .damage(node: node, from: $0 + 1) }
            }
            choices += events.filter(may).map { .input($0, node: node) }
        }
        return choices
    }

    package func apply(_ choice: Choice, to state: inout State) throws(Counterexample) {
        switch choice {
        case .deliver: try self.deliver(state.queue.removeFirst(), &state)
        case .release(let place): try self.deliver(state.delayed.remove(at: place), &state)
        case .lose: state.queue.removeFirst()
        case .delay:
            state.eventsLeft[Event.delay.rawValue] -= 1
            state.delayed = (state.delayed + [state.queue.removeFirst()]).sorted()
        case .input(let event, let node):
            state.eventsLeft[event.rawValue] -= 1
            switch event {
            case .campaign: try self.step(node, .campaign, &state)
            case .heartbeat: try self.step(node, .heartbeat, &state)
            case .proposal: try self.step(node, .propose, &state)
            case .crash: try self.restart(node, by: .crash, &state)
            case .snapshot:
                var copy = state
                try self.step(node, .crash, &copy)
                state.snapshots[node] = copy.voters[node]
            case .delay, .damage, .restore: brokenInvariant("this event has its own choice")
            }
        case .damage(let node, let first):
            state.eventsLeft[Event.damage.rawValue] -= 1
            let isKnown = self.bug != .forgetRecoveryTarget
            try self.restart(node, by: .loseEntries(from: first, isRemembered: isKnown), &state)
        case .restore(let node, let isEmpty):
            let copy = (isEmpty ? self.emptyVoters : state.snapshots)[node]
            // A second restore could lose a majority, so the copies no longer matter.
            (state.restored, state.snapshots) = (node, .zero)
            for event in [Event.restore, .snapshot] { state.eventsLeft[event.rawValue] = 0 }
            try self.restart(node, as: copy, by: .crash, &state)
        }
        // A write that can't be delayed leaves no choice.
        while state.eventsLeft[Event.delay.rawValue] == 0, let next = state.queue.first,
            case .sync = self.arrivals[next].input
        {
            try self.deliver(state.queue.removeFirst(), &state)
        }
    }

    /// Returns whether a voter has lost a committed entry, and all disks have all of them again.
    package func isGoal(_ state: State) -> Bool {
        state.hasLostCommit && state.queue.isEmpty
            && (1...3).allSatisfy {
                self.storedCommits(on: $0, state) == state.committed.count
                    && !self.voters[state.voters[$0]].node.replica.isRecovering
            }
    }

    package func describe(_ choice: Choice, in state: State) -> String {
        var number = state.queue.first
        if case .release(let place) = choice { number = state.delayed[place] }
        guard let arrival = number.map({ self.arrivals[$0] }) else { return "\(choice)" }
        guard case .receive(let message) = arrival.input else {
            return "\(choice) the writes of \(arrival.node)"
        }
        return "\(choice) \(message.from) -> \(arrival.node) term=\(message.term) \(message.body)"
    }

    private func storedCommits(on node: Int, _ state: State) -> Int {
        zip(self.voters[state.voters[node]].stored, state.committed).count { $0 == $1.chain }
    }

    private func restart(
        _ node: Int, as copy: Int32? = nil, by input: ExploredVoter.Input, _ state: inout State
    ) throws(Counterexample) {
        let stored = self.storedCommits(on: node, state)
        if let copy { state.voters[node] = copy }
        try self.step(node, input, &state)
        if self.storedCommits(on: node, state) < stored { state.hasLostCommit = true }
        // The others must be safe without a survey, since it can time out.
        guard state.restored == node, self.bug != .skipSurvey else { return }
        try self.step(node, .survey, &state)
    }

    private func step(_ node: Int, _ input: ExploredVoter.Input, _ state: inout State)
        throws(Counterexample)
    {
        try self.deliver(self.arrivals.number(of: Arrival(node: node, input: input)), &state)
    }

    private func deliver(_ arrival: Int32, _ state: inout State) throws(Counterexample) {
        let node = self.arrivals[arrival].node
        let (before, key) = (self.voters[state.voters[node]], SIMD2(state.voters[node], arrival))
        guard let result = self.results[key] else {
            let (after, inputs) = try before.after(self.arrivals[arrival].input)
            let caused = inputs.map {
                self.arrivals.number(of: Arrival(node: Int($0.rawValue), input: $1))
            }
            self.results[key] = (self.voters.number(of: after), caused)
            return try self.deliver(arrival, &state)
        }
        state.voters[node] = result.voter
        state.queue.insert(contentsOf: result.caused, at: 0)
        try self.check(self.voters[result.voter], after: before, &state)
    }

    /// Checks Election Safety, State Machine Safety and Leader Completeness (thesis figure 3.2).
    private func check(_ voter: ExploredVoter, after before: ExploredVoter, _ state: inout State)
        throws(Counterexample)
    {
        let term = voter.term
        if voter.isLeader, !before.isLeader {
            let bit = 1 << Int(term.rawValue)
            guard state.wonTerms & bit == 0 else { throw Counterexample(reason: "a second leader") }
            state.wonTerms |= bit
        }
        for (place, chain) in voter.log.prefix(voter.commit).enumerated() {
            if place == state.committed.count {
                state.committed.append(Commit(chain: chain, term: term))
            }
            guard state.committed[place].chain == chain else {
                throw Counterexample(reason: "a committed entry changed")
            }
        }
        for node in 1...3 where self.voters[state.voters[node]].isLeader {
            let leader = self.voters[state.voters[node]]
            for commit in state.committed where commit.term <= leader.term {
                guard leader.log.contains(commit.chain) else {
                    throw Counterexample(reason: "a leader lacks a committed entry")
                }
            }
        }
    }
}
