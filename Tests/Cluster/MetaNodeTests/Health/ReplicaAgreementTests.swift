import MetaNode
import Primitives
import TestSupport
import Testing

struct ReplicaAgreementTests {
    private static let voters = (1...5).map { NodeID($0) }

    private static func digest(_ index: UInt64, state: UInt64 = 7, log: UInt64 = 9) -> ReplicaDigest
    {
        ReplicaDigest(state: state &* index, log: log &* index)
    }

    private static func agreement(through last: UInt64) -> ReplicaAgreement {
        var agreement = ReplicaAgreement()
        agreement.begin(at: .zero, nil)
        for index in 1...last {
            let firstAnswer = agreement.applied(Self.digest(index), at: LogIndex(index))
            expectEqual(firstAnswer, [])
        }
        return agreement
    }

    struct Case: Sendable {
        /// The digests of voters 2 to 5 at index 3; `nil` for none.
        let reports: [ReplicaDigest?]
        let metadata: ReplicaAgreement.Verdict
        let differing: [NodeID]
    }

    private static let same = digest(3)
    private static let state = digest(3, state: 8)
    private static let log = digest(3, state: 8, log: 10)
    private static let third = LogIndex(3)

    @Test(arguments: [
        Case(reports: [nil, nil, nil, nil], metadata: .consistent, differing: []),
        Case(reports: [same, same, same, same], metadata: .consistent, differing: []),
        // One or two peers have diverged, and detect that themselves.
        Case(reports: [state, same, same, same], metadata: .consistent, differing: [NodeID(2)]),
        Case(
            reports: [state, log, same, same], metadata: .consistent,
            differing: [NodeID(2), NodeID(3)]),
        // Two against one are not yet a majority of five.
        Case(
            reports: [state, state, nil, nil], metadata: .consistent,
            differing: [NodeID(2), NodeID(3)]),
        // A majority decides, whatever the fifth reports.
        Case(
            reports: [state, state, state, same], metadata: .wrongState(at: third),
            differing: [NodeID(2), NodeID(3), NodeID(4)]),
        Case(
            reports: [state, state, state, state], metadata: .wrongState(at: third),
            differing: [NodeID(2), NodeID(3), NodeID(4), NodeID(5)]),
        Case(
            reports: [log, log, log, same], metadata: .wrongLog(at: third),
            differing: [NodeID(2), NodeID(3), NodeID(4)]),
        // Mixed findings don't prove the log wrong.
        Case(
            reports: [log, state, state, same], metadata: .wrongState(at: third),
            differing: [NodeID(2), NodeID(3), NodeID(4)]),
    ])
    func `a majority that differs proves a replica wrong`(example: Case) {
        var agreement = Self.agreement(through: 5)
        for (place, digest) in example.reports.enumerated() {
            guard let digest else { continue }
            _ = agreement.reported(digest, at: LogIndex(3), by: Self.voters[place + 1])
        }
        expectEqual(agreement.verdict(among: Self.voters), example.metadata)
        expectEqual(agreement.differing, example.differing)
    }

    @Test func `a report about an unapplied entry waits until it is applied`() {
        var agreement = Self.agreement(through: 2)
        let firstAnswer = agreement.reported(Self.digest(4), at: LogIndex(4), by: NodeID(2))
        #expect(!firstAnswer)
        let secondAnswer = agreement.reported(
            Self.digest(4, state: 1), at: LogIndex(4), by: NodeID(3))
        #expect(!secondAnswer)
        // A later report does not replace a waiting one.
        let thirdAnswer = agreement.reported(Self.digest(5), at: LogIndex(5), by: NodeID(3))
        #expect(!thirdAnswer)
        let fourthAnswer = agreement.applied(Self.digest(3), at: LogIndex(3))
        expectEqual(fourthAnswer, [])
        let fifthAnswer = agreement.applied(Self.digest(4), at: LogIndex(4))
        expectEqual(fifthAnswer, [NodeID(3)])
        expectEqual(agreement.finding(of: NodeID(2)), .same)
        expectEqual(agreement.finding(of: NodeID(3)), .otherState(at: LogIndex(4)))
    }

    @Test func `a difference is reported once, and so is its end`() {
        var agreement = Self.agreement(through: 3)
        let firstAnswer = agreement.reported(Self.same, at: Self.third, by: NodeID(2))
        #expect(!firstAnswer)
        let secondAnswer = agreement.reported(Self.state, at: Self.third, by: NodeID(2))
        #expect(secondAnswer)
        let thirdAnswer = agreement.reported(Self.state, at: Self.third, by: NodeID(2))
        #expect(!thirdAnswer)
        let fourthAnswer = agreement.reported(Self.same, at: Self.third, by: NodeID(2))
        #expect(fourthAnswer)
        expectEqual(agreement.differing, [])
    }

    @Test func `only recent digests of the current state are kept`() {
        let length = UInt64(ReplicaAgreement.digestsRemembered)
        var agreement = Self.agreement(through: length + 10)
        let other = ReplicaDigest(state: 1, log: 1)
        for index in [0, 1, 10] as [UInt64] {
            let firstAnswer = agreement.reported(other, at: LogIndex(index), by: NodeID(2))
            #expect(!firstAnswer)
        }
        let secondAnswer = agreement.reported(other, at: LogIndex(11), by: NodeID(2))
        #expect(secondAnswer)
        expectEqual(agreement.digest?.applied, LogIndex(length + 10))

        agreement.begin(at: LogIndex(20_000), Self.digest(20_000))
        expectEqual(agreement.differing, [])
        let thirdAnswer = agreement.reported(other, at: LogIndex(19_999), by: NodeID(2))
        #expect(!thirdAnswer)
        let fourthAnswer = agreement.reported(
            Self.digest(20_000), at: LogIndex(20_000), by: NodeID(2))
        #expect(!fourthAnswer)
        expectEqual(agreement.finding(of: NodeID(2)), .same)
        let fifthAnswer = agreement.reported(other, at: LogIndex(20_000), by: NodeID(3))
        #expect(fifthAnswer)
    }
}
