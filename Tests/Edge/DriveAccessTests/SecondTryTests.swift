import Catalog
import DriveAccess
import ObjectAccess
import Testing

/// Which items of a job's batch are tried again.
@Suite struct SecondTryTests {
    private static let timeout = AccessError.outcomeUnknown("no response")

    @Test func `only the items that the cluster has failed get a second try`() async throws {
        var batches: [[Int]] = []
        let results = await [0, 1, 2, 3, 4].tryingTwice { (items) -> [Result<Int, any Error>] in
            batches.append(items)
            guard batches.count == 1 else { return [.success(2), .failure(Self.timeout)] }
            return [
                .success(0), .failure(DriveRefusal.quotaExceeded), .failure(Self.timeout),
                .failure(Denial.revoked(.role)), .failure(Self.timeout),
            ]
        }
        #expect(batches == [[0, 1, 2, 3, 4], [2, 4]])
        #expect(results.map { try? $0.get() } == [0, nil, 2, nil, nil])
    }

    @Test(arguments: [1, 2])
    func `a step that throws is repeated once, unless it has a single item`(count: Int) async {
        var tries = 0
        let results = await Array(0..<count).tryingTwice { (_) throws -> [Result<Int, any Error>] in
            tries += 1
            throw Self.timeout
        }
        #expect(tries == count)
        #expect(results.map { (try? $0.get()) == nil } == Array(repeating: true, count: count))
    }
}
