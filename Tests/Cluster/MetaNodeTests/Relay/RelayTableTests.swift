import Catalog
import ClusterClient
import IORuntime
import MetaNode
import Primitives
import TestSupport
import Testing

@Suite struct RelayTableTests {
    private static let now = Instant(nanoseconds: 1)
    /// What each message of `send` costs.
    private static let unit = 1_000 + RelayMessage.overheadBytes

    private struct Fixture {
        var table: RelayTable

        init(_ change: (inout RelayTable.Limits) -> Void = { _ in }) {
            var limits = RelayTable.Limits()
            change(&limits)
            self.table = RelayTable(limits)
        }

        @discardableResult
        mutating func join(_ token: UInt64, _ tenant: String, in drive: String = "ada") throws
            -> UInt32?
        {
            let file = DriveItem(.root, in: try #require(BucketName(drive)))
            return self.table.join(
                RelayMember(name: tenant, user: nil), to: file, in: GroupID(1), token: token,
                of: Tenant(path: tenant.split(separator: "/").map { String($0) }),
                at: RelayTableTests.now)
        }

        @discardableResult
        mutating func send(_ count: Int, from token: UInt64) -> RelayAnswer {
            let message = RelayMessage(
                isDirect: false, member: .max, payload: [UInt8](repeating: 7, count: 1_000))
            return self.table.send(
                Array(repeating: message, count: count), from: token, at: RelayTableTests.now)
        }

        /// Returns the number of messages in a member's next batch, or `nil` if it was removed.
        mutating func take(_ token: UInt64) -> Int? {
            let answer = self.table.take(for: token, at: RelayTableTests.now)
            return answer.id == nil ? nil : answer.messages.count
        }
    }

    @Test func `a repeated join adds no second member`() throws {
        var relay = Fixture()
        expectEqual([try relay.join(9, "ada"), try relay.join(9, "ada")], [1, 1])
        expectEqual(relay.table.memberCount, 1)
    }

    @Test func `a full channel loses its slowest reader, and the others miss nothing`() throws {
        var relay = Fixture { $0.channelBytes = 10 * Self.unit }
        for (token, name) in ["ada", "ben", "cleo"].enumerated() {
            try relay.join(UInt64(token), name)
        }
        for _ in 0..<5 {
            relay.send(4, from: 0)
            expectEqual(relay.take(1), 4)
            expectTrue(relay.table.sizeBytes <= 10 * Self.unit)
        }
        expectEqual(relay.take(2), nil)
        expectEqual(relay.table.sizeBytes, 0)
    }

    @Test(arguments: [false, true])
    func `a tenant who hoards messages in many files loses only their own members`(isNode: Bool)
        throws
    {
        var relay = Fixture {
            if isNode { $0.nodeBytes = 12 * Self.unit } else { $0.tenantBytes = 7 * Self.unit }
        }
        try relay.join(1, "ada")
        try relay.join(2, "ben")
        // Ben's queue is the longest one.
        relay.send(5, from: 1)
        for number in UInt64(10)..<20 {
            try relay.join(number, "eve", in: "eve-\(number)")
            try relay.join(number + 10, "eve", in: "eve-\(number)")
            relay.send(2, from: number)
            expectTrue(relay.table.sizeBytes <= 12 * Self.unit)
        }
        expectEqual(relay.table.evictions, 7)
        expectEqual(relay.take(2), 5)
    }

    @Test(arguments: [false, true])
    func `visitors who fill all places can't lock out the owner`(isNode: Bool) throws {
        var relay = Fixture { if isNode { $0.nodeMembers = 3 } else { $0.channelMembers = 3 } }
        for token in UInt64(1)...3 { try relay.join(token, "visitors") }
        expectEqual(try relay.join(4, "visitors"), nil)
        expectEqual(try relay.join(5, "ada"), 4)
        expectEqual(relay.table.memberCount, 3)
    }

    @Test(arguments: [false, true])
    func `one visitor can't lock out the others`(isTenant: Bool) throws {
        var relay = Fixture { if isTenant { $0.tenantMembers = 4 } else { $0.channelMembers = 4 } }
        for token in UInt64(1)...4 { try relay.join(token, "visitors/link/eve") }
        expectEqual(try relay.join(5, "visitors/link/ben"), 5)
        expectEqual(try relay.join(6, "visitors/other/cleo"), 6)
        expectEqual(try relay.join(7, "visitors/link/eve"), nil)
        expectEqual([relay.take(5), relay.take(6), relay.table.memberCount], [0, 0, 4])
    }

    @Test func `a visitor who hoards messages resets no visitor of another link`() throws {
        var relay = Fixture { $0.tenantBytes = 8 * Self.unit }
        try relay.join(1, "ada")
        try relay.join(2, "visitors/other/ben")
        relay.send(3, from: 1)
        for token in UInt64(10)...13 { try relay.join(token, "visitors/link/eve", in: "two") }
        relay.send(2, from: 10)
        expectEqual(relay.table.evictions, 1)
        expectEqual(relay.take(2), 3)
    }

    @Test func `a tenant's members are limited over all files`() throws {
        var relay = Fixture { $0.tenantMembers = 1 }
        try relay.join(1, "eve", in: "one")
        expectEqual(try relay.join(2, "eve", in: "two"), nil)
        expectEqual(try relay.join(3, "ada", in: "two"), 1)
    }

    @Test func `reconnecting doesn't renew the rate limit, and others are unaffected`() throws {
        var relay = Fixture()
        var answers: [RelayAnswer] = []
        for token in UInt64(1)...400 {
            try relay.join(token, "visitors/link/eve")
            answers.append(relay.send(64, from: token))
            relay.table.remove(token)
        }
        // A round costs 109,568 bytes. Pauses begin after 20 MB, and resets after 30 MB.
        expectEqual(answers.firstIndex { $0.pause > .zero }, 182)
        expectEqual(answers.firstIndex { $0.id == nil }, 273)
        for (token, name) in [(UInt64(500), "ada"), (501, "visitors/link/ben")] {
            let id = try relay.join(token, name)
            expectEqual(relay.send(1, from: token), RelayAnswer(id: id))
        }
    }

    @Test(arguments: [false, true])
    func `new addresses or links don't renew the rate limit`(hasManyLinks: Bool) throws {
        var relay = Fixture()
        var sentCount = 0
        for token in UInt64(1)...600 {
            try relay.join(token, "visitors/\(hasManyLinks ? token : 0)/\(token)")
            if relay.send(64, from: token).id != nil { sentCount += 1 }
            relay.table.remove(token)
        }
        // One visitor alone gets 273 batches through.
        expectTrue(sentCount < 273)
        let id = try relay.join(1_000, hasManyLinks ? "ada" : "visitors/other/ben")
        expectEqual(id, 1)
        expectEqual(relay.send(1, from: 1_000), RelayAnswer(id: id))
    }

    @Test func `joining again and again is limited like sending`() throws {
        var relay = Fixture()
        var joinedCount = 0
        for token in UInt64(1)...7_000 {
            if try relay.join(token, "eve") != nil { joinedCount += 1 }
            relay.table.remove(token)
        }
        // Joining an empty channel costs 4,608 bytes, and is refused after 30 MB.
        expectEqual(joinedCount, 6_510)
        expectEqual(try relay.join(0, "ada"), 1)
    }

    @Test func `a member whose edge stops asking expires with its queue`() throws {
        var relay = Fixture()
        try relay.join(1, "ada")
        try relay.join(2, "ben")
        relay.send(3, from: 1)
        _ = relay.table.take(for: 1, at: Self.now + .seconds(1))
        relay.table.expire(at: Self.now + RelayTable.gracePeriod)
        expectEqual([relay.table.memberCount, relay.table.sizeBytes], [1, 0])
    }
}
