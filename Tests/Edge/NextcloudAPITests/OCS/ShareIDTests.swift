import Catalog
import Formats
import Primitives
import SimulatedAPI
import Simulation
import TestSupport
import Testing

/// Shares whose short IDs collide.
@Suite struct ShareIDTests {
    /// Returns two usernames whose grants on the two items get the same ID. By the birthday bound,
    /// that takes about 50,000 tries.
    private static func collidingNames(_ first: String, _ second: String) -> [String] {
        func id(_ text: String) -> UInt64 { StableHash.of(text.utf8) & 0x7fff_ffff }
        var (firsts, seconds) = ([UInt64: String](), [UInt64: String]())
        for number in 0..<1_000_000 {
            let name = "u\(number)"
            let (one, other) = (id("\(first):\(name)"), id("\(second):\(name)"))
            if let match = seconds[one] { return [name, match] }
            if let match = firsts[other] { return [match, name] }
            (firsts[one], seconds[other]) = (name, name)
        }
        return []
    }

    /// Runs a test in which `dora` has given two grants with one short ID, in two drives. It gets
    /// the queries that list each, and the requests to the files API that revoke each.
    private static func run(
        _ test:
            @escaping @Sendable (DAVClient, _ lists: [String], _ revocations: [String]) async throws
            -> Void
    ) throws {
        try DAVClient.run(.nextcloud, hasAllSlots: true) { dora, _ in
            let places = Array(try await SharingPlace.create(for: dora).prefix(2))
            var (files, items) = ([String](), [String]())
            for place in places {
                try await place.files.create("a.txt")
                files.append(try await place.id(of: "a.txt"))
                let id = try await place.files.item("a.txt", "oc:fileid").string("oc:fileid")
                let number = try #require(UInt64(id)) % (1 << ItemNumber.bits)
                items.append("\(place.drive):\(ItemNumber(rawValue: number))")
            }
            var revocations: [String] = []
            for (file, name) in zip(files, Self.collidingNames(items[0], items[1])) {
                _ = try await dora.api.addUser(name)
                try await dora.api.grant("viewer", on: file, to: name)
                revocations.append("DELETE files/\(file)/grants/\(name)")
            }
            try await test(dora, places.map { "?path=\($0.path)/a.txt" }, revocations)
        }
    }

    private static func ids(_ client: DAVClient, _ query: String = "") async throws -> [String] {
        try await client.ocs("GET \(SharingPlace.shares)\(query)").list("").map { $0.string("id") }
    }

    @Test func `a short ID that a device has seen twice changes nothing, and full IDs differ`()
        throws
    {
        try Self.run { dora, _, _ in
            let phone = dora.with(headers: MobileApp.android.headers)
            let short = try await Self.ids(phone)
            try #require(short.count == 2 && short[0] == short[1])
            for method in ["GET", "PUT", "DELETE"] {
                try await phone.at(1).ocs(
                    "\(method) \(SharingPlace.shares)/\(short[0])", status: 409)
            }
            let full = try await Self.ids(dora)
            try await dora.ocs("DELETE \(SharingPlace.shares)/\(full[1])")
            try await dora.ocs("DELETE \(SharingPlace.shares)/\(full[1])", status: 404)
            expectEqual(try await Self.ids(dora), [full[0]])
        }
    }

    @Test func `a request for a share that has gone spares another with its short ID`() throws {
        try Self.run { dora, lists, revocations in
            let phone = dora.with(headers: MobileApp.android.headers)
            let id = try await Self.ids(phone, lists[1]).only()
            try await dora.api.expect(204, revocations[1])
            try await phone.ocs("DELETE \(SharingPlace.shares)/\(id)", status: 404)
            // This client was never shown the ID.
            try await dora.ocs("DELETE \(SharingPlace.shares)/\(id)", status: 404)
            expectEqual(try await Self.ids(dora).count, 1)
        }
    }

    @Test func `a short ID means the share that the device was shown`() throws {
        try Self.run { dora, lists, _ in
            let phone = dora.with(headers: MobileApp.android.headers)
            let id = try await Self.ids(phone, lists[1]).only()
            let own = try await Self.ids(dora, lists[0])
            try await phone.at(2).ocs("DELETE \(SharingPlace.shares)/\(id)")
            expectEqual(try await Self.ids(dora), own)
        }
    }

    @Test func `before the upgrade is confirmed, IDs are short and work without a listing`() throws
    {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.hasAllSlots, settings.release) = (1, true, .release03)
        try Testbed(settings).run { testbed in
            let dora = DAVClient(try await APIClient(testbed, "dora"), root: "/dav/dora/")
            try await dora.create("a")
            let id = try await dora.ocs("POST \(SharingPlace.shares)", "path=/a&shareType=3")
                .string("id")
            expectTrue(Int32(id) != nil, id)
            try await dora.desktop.ocs("DELETE \(SharingPlace.shares)/\(id)")
            expectEqual(try await Self.ids(dora), [])
        }
    }
}
