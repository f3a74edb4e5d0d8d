import Catalog
import MetaNode
import OrderedStorage
import Primitives
import TestSupport
import Testing

struct PageVoteTests {
    /// A letter is a page, `-` a node without a view or an answer, and `!` a damaged one.
    @Test(
        arguments: [
            ("aaa", true, nil), ("aa-", true, nil), ("a--", false, nil), ("ab-", false, nil),
            ("aab", true, 3), ("abb", false, 1), ("abc", false, nil), ("ab", false, nil),
            ("aab--", true, nil), ("aabb-", false, nil), ("aaabb", true, 4), ("aabbb", false, 1),
            ("aaab!", true, nil), ("abbb!", false, nil), ("aabc-", true, nil),
        ] as [(String, Bool, UInt32?)])
    func `a page needs a second replica, and a rebuild a majority of all voters`(
        pages: String, isFirstWitnessed: Bool, outvoted: UInt32?
    ) throws {
        let voters = (1...pages.count).map { NodeID(UInt32($0)) }
        var answers: [NodeID: RowPageResponse] = [:]
        for (node, letter) in zip(voters, pages.utf8) where letter != UInt8(ascii: "-") {
            answers[node] = letter == UInt8(ascii: "!") ? .damaged : .page(try Self.page(letter))
        }
        let vote = PageVote(answers, voters: voters)
        try expectEqual(vote.isWitnessed(Self.page(UInt8(ascii: "a"))), isFirstWitnessed)
        expectEqual(vote.outvoted?.rawValue, outvoted)
    }

    private static func page(_ value: UInt8) throws -> RowPage {
        let store = MemoryStore(families: CatalogFamilies.all)
        var batch = WriteBatch()
        batch.put(CatalogFamilies.heads, [1], [value])
        try store.write(batch, .unlogged)
        return try RowPage(of: RowInterval.all, in: store)
    }
}
