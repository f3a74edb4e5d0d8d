import Catalog
import Formats
import Primitives
import SimulatedAPI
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

    @Test func `an ID that shares in two drives have changes neither`() throws {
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
            for (file, name) in zip(files, Self.collidingNames(items[0], items[1])) {
                _ = try await dora.api.addUser(name)
                try await dora.api.expect(
                    201, "POST files/\(file)/grants", ["username": .text(name), "role": "viewer"])
            }
            let listing = "GET \(SharingPlace.shares)"
            let ids = try await dora.ocs(listing).list("").map { $0.string("id") }
            try #require(ids.count == 2 && ids[0] == ids[1])
            for method in ["GET", "PUT", "DELETE"] {
                try await dora.ocs("\(method) \(SharingPlace.shares)/\(ids[0])", status: 409)
            }
            expectEqual(try await dora.ocs(listing).list("").count, 2)
        }
    }
}
