import IORuntime
import Primitives
import Synchronization

/// Answers of metadata, each used for a bounded time.
///
/// Callers that need the same fact share one question. From `renewalAge` on, one caller asks again
/// while the others use the known fact, so that a busy fact never expires.
///
/// Metadata may not answer. `factOrLast` then waits 500 ms and uses the last answer, up to
/// `lastAnswerLifetime`.
///
/// Inlinable, because links and signatures look up several facts for each request, and generic code
/// of another module is slow unless it is specialised.
package final class TTLCache<Key: Hashable & Sendable, Fact: Sendable, Failure: Error>: Sendable {
    @usableFromInline typealias Outcome = Result<Fact?, Failure>
    /// Receives nil if the caller that asked was cancelled: then a waiting caller asks.
    @usableFromInline typealias Waiter = UnsafeContinuation<Outcome?, Never>

    @usableFromInline struct Known: Sendable {
        /// Nil: metadata says that there is none.
        @usableFromInline let fact: Fact?
        /// The time of the question; the answer may be as old.
        @usableFromInline let asked: Instant
        /// The time of the last question, which metadata may have left without an answer.
        @usableFromInline var tried: Instant

        @usableFromInline init(fact: Fact?, asked: Instant) {
            self.fact = fact
            self.asked = asked
            self.tried = asked
        }
    }

    /// A question that one caller asks and others wait for.
    @usableFromInline struct Question: Sendable {
        @usableFromInline let number: UInt64
        /// When the caller that asks gives up.
        @usableFromInline let deadline: Instant
        @usableFromInline var waiters: [Waiter] = []
        /// The key was forgotten since, so the answer may be out of date.
        @usableFromInline var isOutdated = false

        @usableFromInline init(number: UInt64, deadline: Instant) {
            self.number = number
            self.deadline = deadline
        }
    }

    @usableFromInline struct State: Sendable {
        @usableFromInline var known: [Key: Known] = [:]
        @usableFromInline var absences = 0
        /// Callers join the last question of a key. An earlier one has a later deadline than a
        /// caller that came, or is about what was forgotten since.
        @usableFromInline var asking: [Key: [Question]] = [:]
        @usableFromInline var questions: UInt64 = 0

        @usableFromInline init() {}
    }

    @usableFromInline enum Found {
        case known(Fact?)
        case ask(question: UInt64)
        case wait(question: UInt64, until: Instant)
    }

    @usableFromInline let lifetime: Duration
    @usableFromInline let renewalAge: Duration
    @usableFromInline let lastAnswerLifetime: Duration
    @usableFromInline let maxFacts: Int
    @usableFromInline let maxAbsences: Int
    @usableFromInline let state = Mutex(State())

    /// - Parameters:
    ///   - lifetime: how long a fact is used without a question; zero: every call asks.
    ///   - renewalAge: half of the lifetime unless given.
    ///   - lastAnswerLifetime: how long a fact may be used while metadata does not answer.
    ///   - maxFacts: beyond this number, all are forgotten.
    ///   - maxAbsences: how many keys without a fact are remembered; 0 if a new fact must be seen
    ///     at once.
    package init(
        lifetime: Duration, renewalAge: Duration? = nil, lastAnswerLifetime: Duration = .zero,
        maxFacts: Int, maxAbsences: Int
    ) {
        self.lifetime = lifetime
        self.renewalAge = renewalAge ?? lifetime / 2
        self.lastAnswerLifetime = max(lifetime, lastAnswerLifetime)
        self.maxFacts = maxFacts
        self.maxAbsences = maxAbsences
    }

    /// Returns the known fact, or the answer of `ask`; nil if there is none.
    ///
    /// - Parameters:
    ///   - deadline: when `ask` gives up.
    ///   - isFreshOnly: asks even if the fact is known.
    @inlinable package func fact(
        _ key: Key, in environment: any Environment, deadline: Instant, isFreshOnly: Bool = false,
        ask: () async throws(Failure) -> Fact?
    ) async throws(Failure) -> Fact? {
        // An absence that was asked for before this call began may be out of date.
        var acceptsAbsence = false
        var mustAsk = isFreshOnly
        var acceptsSilence = false
        while true {
            let now = environment.now
            switch self.find(key, at: now, deadline: deadline, mustAsk: mustAsk) {
            case .known(let fact): return fact
            case .wait(let question, let end):
                switch await self.wait(for: question, of: key) {
                case .success(let fact)?:
                    if fact != nil || acceptsAbsence { return fact }
                case .failure(let failure)?:
                    // The other caller had less time. This one has some left, and asks once more.
                    let hasTimeLeft = environment.now >= end && environment.now < deadline
                    guard hasTimeLeft, !acceptsSilence else { throw failure }
                    acceptsSilence = true
                    continue
                case nil: break
                }
                acceptsAbsence = true
                mustAsk = false
            case .ask(let question):
                do throws(Failure) {
                    let fact = try await ask()
                    self.end(question, of: key, .success(fact), askedAt: now)
                    return fact
                } catch {
                    self.end(
                        question, of: key, Task.isCancelled ? nil : .failure(error), askedAt: now)
                    // After a renewal that failed, the known fact is valid until its lifetime ends.
                    if !isFreshOnly, let known = self.valid(key, at: environment.now) {
                        return known.fact
                    }
                    throw error
                }
            }
        }
    }

    /// Returns the fact like `fact`. If metadata does not answer within 500 ms, returns its
    /// last answer, unless that is older than `lastAnswerLifetime`.
    ///
    /// - Parameters:
    ///   - deadline: for the question, if there is no last answer.
    ///   - isSilence: whether a fault means that metadata did not answer; others are thrown.
    @inlinable package func factOrLast(
        _ key: Key, in environment: any Environment, deadline: Instant,
        isSilence: (Failure) -> Bool = { _ in true },
        ask: (_ deadline: Instant) async throws(Failure) -> Fact?
    ) async throws(Failure) -> Fact? {
        let now = environment.now
        if let busy = self.fresh(key, at: now) { return busy }
        do throws(Failure) {
            let timeout = now + MetadataSilence.timeout
            let mayWait = deadline <= timeout || self.lastAnswer(key, at: now) == nil
            let end = mayWait ? deadline : timeout
            return try await self.fact(key, in: environment, deadline: end) {
                () async throws(Failure) -> Fact? in try await ask(end)
            }
        } catch {
            let now = environment.now
            guard isSilence(error), let last = self.lastAnswer(key, at: now) else { throw error }
            // Until the next question, other callers need not wait.
            self.state.withLock { $0.known[key]?.tried = now }
            return last.fact
        }
    }

    /// Returns whether `fact` has an answer for the key without asking.
    package func contains(_ key: Key, at now: Instant) -> Bool { self.valid(key, at: now) != nil }

    @inlinable package func forget(_ key: Key, if isMeant: (Fact) -> Bool = { _ in true }) {
        self.state.withLock { state in
            for index in (state.asking[key] ?? []).indices {
                state.asking[key]?[index].isOutdated = true
            }
            guard let known = state.known[key], let fact = known.fact, isMeant(fact) else { return }
            state.known[key] = nil
        }
    }

    @inlinable func find(
        _ key: Key, at now: Instant, deadline: Instant, mustAsk: Bool
    ) -> Found {
        // No other caller can share the answer.
        if self.lifetime == .zero { return .ask(question: 0) }
        return self.state.withLock { state in
            let question = state.asking.isEmpty ? nil : state.asking[key]?.last
            if !mustAsk, let known = state.known[key], self.isValid(known, at: now) {
                let isDue =
                    known.fact != nil && now - known.tried >= self.renewalAge && question == nil
                guard isDue else { return .known(known.fact) }
            } else if let question, !question.isOutdated, question.deadline <= deadline {
                return .wait(question: question.number, until: question.deadline)
            }
            state.questions += 1
            state.asking[key, default: []].append(
                Question(number: state.questions, deadline: deadline))
            return .ask(question: state.questions)
        }
    }

    /// The fact, if nobody has to ask for it yet.
    @inlinable func fresh(_ key: Key, at now: Instant) -> Fact? {
        self.state.withLock { state in
            guard let known = state.known[key], self.isValid(known, at: now),
                now - known.tried < self.renewalAge
            else { return nil }
            return known.fact
        }
    }

    @inlinable func isValid(_ known: Known, at now: Instant) -> Bool {
        now - known.tried < self.lifetime && now - known.asked < self.lastAnswerLifetime
    }

    @inlinable func valid(_ key: Key, at now: Instant) -> Known? {
        let known = self.state.withLock { $0.known[key] }
        guard let known, self.isValid(known, at: now) else { return nil }
        return known
    }

    @inlinable func lastAnswer(_ key: Key, at now: Instant) -> Known? {
        let known = self.state.withLock { $0.known[key] }
        guard let known, now - known.asked < self.lastAnswerLifetime else { return nil }
        return known
    }

    /// Nil if the question is over, or if the caller that asked was cancelled.
    @inlinable func wait(for question: UInt64, of key: Key) async -> Outcome? {
        await withUnsafeContinuation { (waiter: Waiter) in
            let isOver = self.state.withLock { state in
                guard
                    let index = state.asking[key]?.firstIndex(where: { $0.number == question })
                else { return true }
                state.asking[key]?[index].waiters.append(waiter)
                return false
            }
            if isOver { waiter.resume(returning: nil) }
        }
    }

    @inlinable func end(
        _ number: UInt64, of key: Key, _ outcome: Outcome?, askedAt asked: Instant
    ) {
        let waiters = self.state.withLock { state -> [Waiter] in
            var questions = state.asking.isEmpty ? [] : state.asking[key] ?? []
            let index = questions.firstIndex { $0.number == number }
            let question = index.map { questions.remove(at: $0) }
            if question != nil { state.asking[key] = questions.isEmpty ? nil : questions }
            if case .success(let fact)? = outcome, question?.isOutdated != true,
                state.known[key].map({ $0.asked <= asked }) ?? true
            {
                self.remember(key, fact, asked, in: &state)
            }
            return question?.waiters ?? []
        }
        for waiter in waiters { waiter.resume(returning: outcome) }
    }

    @inlinable func remember(
        _ key: Key, _ fact: Fact?, _ asked: Instant, in state: inout State
    ) {
        if fact != nil, let place = state.known.index(forKey: key),
            state.known.values[place].fact != nil
        {
            state.known.values[place] = Known(fact: fact, asked: asked)
            return
        }
        if let before = state.known.removeValue(forKey: key), before.fact == nil {
            state.absences -= 1
        }
        if fact == nil {
            guard self.maxAbsences > 0 else { return }
            if state.absences >= self.maxAbsences {
                state.known = state.known.filter { $0.value.fact != nil }
                state.absences = 0
            }
            state.absences += 1
        } else if state.known.count - state.absences >= self.maxFacts {
            state.known.removeAll()
            state.absences = 0
        }
        state.known[key] = Known(fact: fact, asked: asked)
    }
}

/// What an edge does while metadata does not answer.
package enum MetadataSilence {
    /// How long a request waits before it uses the last answer.
    package static let timeout: Duration = .milliseconds(500)
}
