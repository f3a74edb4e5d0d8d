import Catalog
import DriveAccess
import Primitives
import Testing

@Suite struct MassDeletionTests {
    /// Returns the sizes of the mass deletions among (second, item count) pairs, newest first.
    private func found(_ entries: [(Int64, UInt64)], present: UInt64) throws -> [UInt64] {
        let ada = try #require(UserName("ada"))
        return MassDeletion.find(
            in: entries.map {
                MassDeletion.Entry(at: Timestamp(milliseconds: $0 * 1_000), items: $1, by: ada)
            }, present: present
        ).map(\.items)
    }

    @Test func `more than a thousand items in a minute are a mass deletion`() throws {
        #expect(try self.found([(100, 1_001)], present: 1_000_000) == [1_001])
        #expect(try self.found([(100, 1_000)], present: 1_000_000) == [])
        #expect(try self.found([(100, 600), (50, 600)], present: 1_000_000) == [1_200])
        #expect(try self.found([(170, 600), (100, 600)], present: 1_000_000) == [])
    }

    @Test func `more than half of a drive is a mass deletion, unless the drive is small`() throws {
        #expect(try self.found([(100, 30)], present: 20) == [30])
        #expect(try self.found([(100, 25)], present: 25) == [])
        #expect(try self.found([(100, 40)], present: 9) == [])
    }

    @Test func `a long run of deletions counts once, and a pause ends it`() throws {
        let long = (0..<20).reversed().map { (Int64($0 * 10), UInt64(200)) }
        #expect(try self.found(long, present: 1_000_000) == [4_000])
        #expect(try self.found([(900, 2_000)] + long, present: 1_000_000) == [2_000, 4_000])
    }

    @Test func `slow deletions never count, however many there are`() throws {
        let slow = (0..<100).reversed().map { (Int64($0 * 59), UInt64(400)) }
        #expect(try self.found(slow, present: 1_000_000) == [])
    }
}
