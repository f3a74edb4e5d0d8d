import Consensus
import MetaNode
import Primitives
import TestSupport
import Testing

/// Tests how a replica judges what the voters say about its last committed entry.
struct HistoryCheckTests {
    private static func anchor(_ term: UInt64, _ index: UInt64, chain: UInt64 = 0) -> LogAnchor {
        LogAnchor(position: LogPosition(term: Term(term), index: LogIndex(index)), chain: chain)
    }

    @Test func `a voter's anchors show whether it has the entry`() {
        // The asker's term 3 begins at entry 50, and it has committed entry 57.
        let own = [Self.anchor(2, 49), Self.anchor(3, 50), Self.anchor(3, 51)]
        func standing(_ anchors: [LogAnchor], end: UInt64?) -> HistoryCheck.Standing {
            let response = HistoryResponse(
                anchors: anchors, end: end.map { LogIndex($0) }, isLeader: false)
            return HistoryCheck.Standing(response, to: Self.anchor(3, 57), own: own)
        }
        expectEqual(standing([Self.anchor(3, 57)], end: 90), .same)
        expectEqual(standing([Self.anchor(3, 51)], end: 51), .behind)
        expectEqual(standing([], end: nil), .unknown)
        expectEqual(standing(own + [Self.anchor(3, 80), Self.anchor(4, 81)], end: 90), .unknown)
        expectEqual(standing([Self.anchor(3, 57, chain: 1)], end: 90), .differs)
        expectEqual(standing([Self.anchor(4, 55)], end: 55), .differs)
        expectEqual(standing([Self.anchor(2, 60), Self.anchor(4, 61)], end: 90), .differs)
        expectEqual(standing([Self.anchor(3, 51, chain: 1)], end: 90), .differs)
    }

    @Test func `only a majority that has moved on contradicts a replica`() {
        func verdict(_ second: HistoryCheck.Standing?, _ third: HistoryCheck.Standing?, leads: Bool)
            -> HistoryCheck.Verdict
        {
            var standings: [NodeID: HistoryCheck.Standing] = [NodeID(1): .same]
            (standings[NodeID(2)], standings[NodeID(3)]) = (second, third)
            let voters = [NodeID(1), NodeID(2), NodeID(3)]
            return HistoryCheck.verdict(standings, leader: leads ? NodeID(2) : nil, voters: voters)
        }
        expectEqual(verdict(.behind, .behind, leads: false), .open, "it can still be elected")
        expectEqual(verdict(.behind, .behind, leads: true), .contradicted)
        expectEqual(verdict(.differs, .differs, leads: false), .contradicted)
        expectEqual(verdict(.differs, .unknown, leads: true), .contradicted)
        expectEqual(verdict(.unknown, .differs, leads: true), .contradicted)
        expectEqual(verdict(.differs, nil, leads: true), .open)
        expectEqual(verdict(.differs, .same, leads: true), .confirmed, "the leader is wrong")
        expectEqual(verdict(.same, .differs, leads: true), .confirmed)
        expectEqual(verdict(.unknown, .behind, leads: true), .confirmed)
        expectEqual(verdict(.unknown, .unknown, leads: false), .confirmed, "no replicas")
        expectEqual(verdict(nil, nil, leads: false), .open)
    }
}
