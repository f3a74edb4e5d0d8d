import Catalog
import ClusterClient
import Primitives
import Testing
import Wire

/// A node checks its own requests without encoding them, and must agree with the decoder.
@Suite struct QueryLimitTests {
    private let user: UserName

    init() throws { self.user = try #require(UserName("ada")) }

    private func expect(_ isAllowed: Bool, _ query: any Query) {
        let request = QueryRequest(group: .system, freshness: .linearizable, query: AnyQuery(query))
        #expect(request.isWithinLimits == isAllowed)
        #expect(((try? QueryRequest(decoding: request.encoded)) != nil) == isAllowed)
    }

    @Test(arguments: [0, 1])
    func `a value at its limit passes, and one beyond it doesn't`(excess: Int) throws {
        func text(_ limit: Int) -> String { String(repeating: "a", count: limit + excess) }
        var subjects = [Subject](repeating: Subject(self.user), count: 4)
        subjects[0].teams = Array(
            repeating: Membership(.viewer, in: self.user),
            count: CatalogLimits.teamsPerUser + excess)
        subjects[1].lockTokens = Array(
            repeating: LockToken(random: Array(repeating: 0, count: LockToken.sizeBytes)),
            count: CatalogLimits.lockTokensPerRequest + excess)
        subjects[2].origin = RequestOrigin(address: text(CatalogLimits.addressBytes), label: "")
        subjects[3].origin = RequestOrigin(address: "", label: text(CatalogLimits.userLabelBytes))
        let drive = self.user.drive
        for subject in subjects {
            self.expect(excess == 0, ItemQuery(ItemPath(), in: drive, for: subject))
            self.expect(excess == 0, ItemWatchQuery(DriveItem(.root, in: drive), for: subject))
        }
        let name = try #require(ItemName("a"))
        let path = ItemPath(Array(repeating: name, count: CatalogLimits.itemDepth + excess))
        self.expect(excess == 0, ItemQuery(path, in: drive, for: self.user))
    }

    @Test func `a command beyond its limits gets the result that another node would give`() {
        for count in [1, 100_000] {
            let only = Array(repeating: UInt64(7), count: count)
            let command = CatalogCommand(
                identity: nil,
                RevokeClaims(of: self.user, in: self.user.drive, keeping: nil, only: only))
            let proposed = ProposedCommand(command)
            #expect(proposed.command == CatalogCommand(reading: command.encoded[...]))
            #expect((proposed.command == command) == (count == 1))
            #expect(proposed.sizeBytes == command.encoded.count)
        }
    }
}
