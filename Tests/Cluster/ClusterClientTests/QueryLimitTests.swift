import Catalog
import ClusterClient
import Primitives
import Testing
import Wire

/// A node checks some of its own queries without encoding them, and must agree with the decoder.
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

    /// If this fails, check the new field's limit in `QueryRequest.isWithinLimits`, and above.
    @Test func `the checked types have no further fields`() {
        let item = DriveItem(.root, in: self.user.drive)
        let values: [Any] = [
            ItemQuery(ItemPath(), in: item.drive, for: self.user),
            ItemWatchQuery(item, for: self.user), ItemPath(), Subject(self.user),
            RequestOrigin(address: "", label: ""), AccessScope(.viewer),
            Membership(.viewer, in: self.user),
        ]
        #expect(values.map { Mirror(reflecting: $0).children.count } == [5, 2, 3, 9, 2, 2, 2])
    }
}
