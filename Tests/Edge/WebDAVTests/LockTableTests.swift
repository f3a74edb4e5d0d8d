import Catalog
import Primitives
import Testing
import WebDAV
import Wire

@Suite struct LockTableTests {
    private static let start = Instant(nanoseconds: 0)

    /// A lock on an item of the drive `ada`, below the folders with these numbers.
    private func lock(
        _ token: String, on ancestors: [UInt64], isDeep: Bool = false, isShared: Bool = false,
        of user: String = "ada"
    ) throws -> DAVLock {
        DAVLock(
            token: token, user: try #require(UserName(user)),
            drive: try #require(BucketName("ada")),
            ancestors: ancestors.map(ItemNumber.init(rawValue:)), isDeep: isDeep,
            isShared: isShared,
            owner: "", expires: Self.start + .seconds(60))
    }

    /// Whether the second lock is possible beside the first.
    @Test(
        arguments: [
            (
                first: [1, 2], isDeep: false, second: [1, 2], secondIsDeep: false, isPossible: false
            ),
            ([1, 2], false, [1, 3], false, true),
            ([1, 2], false, [1, 2, 3], false, true),
            ([1, 2], true, [1, 2, 3], false, false),
            ([1, 2, 3], false, [1, 2], false, true),
            ([1, 2, 3], false, [1, 2], true, false),
        ] as [([UInt64], Bool, [UInt64], Bool, Bool)])
    func `an exclusive lock conflicts with all overlapping locks`(
        first: [UInt64], isDeep: Bool, second: [UInt64], secondIsDeep: Bool, isPossible: Bool
    ) throws {
        let one = try self.lock("a", on: first, isDeep: isDeep)
        let other = try self.lock("b", on: second, isDeep: secondIsDeep, of: "carl")
        let late = Self.start + .seconds(61)
        #expect(
            self.granted([(one, Self.start), (other, Self.start), (other, late)])
                == [true, isPossible, true])
    }

    /// Which locks of a list are granted, each at its time.
    private func granted(_ locks: [(lock: DAVLock, time: Instant)]) -> [Bool] {
        var table = LockTable()
        return locks.map { table.insert($0.lock, at: $0.time) }
    }

    @Test func `shared locks coexist with each other but not with an exclusive one`() throws {
        let shared = try ["a", "b"].map { try self.lock($0, on: [1, 2], isShared: true) }
        let exclusive = try self.lock("c", on: [1, 2])
        #expect(
            self.granted((shared + [exclusive]).map { ($0, Self.start) }) == [true, true, false])
    }

    @Test func `only a lock's holder can renew it, and only before it expires`() throws {
        var table = LockTable()
        let lock = try self.lock("a", on: [1, 2])
        _ = table.insert(lock, at: Self.start)
        let end = Self.start + .seconds(90)
        let carl = try #require(UserName("carl"))
        let renewed = [(carl, Self.start), (lock.user, Self.start), (lock.user, end)].map {
            table.renew("a", of: $0, seconds: 90, at: $1)?.expires
        }
        #expect(renewed == [nil, end, nil])
    }

    @Test func `a renewal never shortens a lock`() throws {
        var table = LockTable()
        let lock = try self.lock("a", on: [1, 2])
        _ = table.insert(lock, at: Self.start)
        let renewed = table.renew("a", of: lock.user, seconds: 2, at: Self.start)
        #expect(renewed?.expires == lock.expires)
    }

    @Test func `lock messages round-trip`() throws {
        let lock = try self.lock("a", on: [1, 2], isDeep: true, isShared: true)
        var table = LockTable()
        table.learn(lock, at: Self.start)
        let moved = table.place("a", at: [.root])
        let all: [LockMessage] = [
            .held(try #require(moved)), .ended(token: "a", expires: lock.expires),
            .digest(table.digest(at: Self.start), since: Timestamp(milliseconds: 7)),
        ]
        for update in all {
            #expect(try LockMessage(decoding: update.encoded) == update)
        }
    }

    @Test func `a late message doesn't revive a released lock`() throws {
        var table = LockTable()
        let lock = try self.lock("a", on: [1, 2])
        table.learn(lock, at: Self.start)
        #expect(table.all(at: Self.start) == [lock])
        table.remove("a", expires: lock.expires)
        table.learn(lock, at: Self.start)
        let isBack = table.insert(lock, at: Self.start)
        #expect(!isBack)
        #expect(table.all(at: Self.start).isEmpty)
    }

    @Test func `a lock stays released however many were released before`() throws {
        var table = LockTable()
        for number in 0..<12_000 { table.remove("old \(number)", expires: Self.start) }
        let lock = try self.lock("a", on: [1, 2])
        table.remove("a", expires: lock.expires)
        table.learn(lock, at: Self.start)
        #expect(table.all(at: Self.start).isEmpty)
    }

    @Test func `a token encodes what is locked`() throws {
        let time = Timestamp(milliseconds: 1_700_000_000_500)
        for (isDeep, isShared) in [(false, false), (true, false), (false, true), (true, true)] {
            let token = LockToken(
                Array(0..<16), of: try #require(UserName("ada-2")),
                on: ItemNumber(rawValue: 77), at: time, isDeep: isDeep, isShared: isShared)
            #expect(LockToken(token.text) == token)
            let start = "opaquelocktoken:00010203-0405-0607-0809-0a0b0c0d0e0f/ada-2/"
            #expect(token.text.hasPrefix(start))
        }
        let others = [
            "", "opaquelocktoken:", "opaquelocktoken:a/b", "opaquelocktoken:a/ada/1-2-steep",
            "opaquelocktoken:a/ada/1-2-deep-3", "opaquelocktoken:a/ada/1--2-deep",
            "opaquelocktoken:a/1-2-deep", "urn:uuid:a/ada/1-2-deep",
        ]
        #expect(others.compactMap(LockToken.init).isEmpty)
    }
}
