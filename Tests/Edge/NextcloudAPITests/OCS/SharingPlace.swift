import Formats
import SimulatedAPI
import TestSupport
import Testing

/// A folder that `dora` manages: her own drive, a share from `ada`, or the team drive `crew`.
struct SharingPlace {
    static let shares = "\(sharing)/shares"

    /// The path in `dora`'s tree, without a trailing slash.
    let path: String
    /// The path in the files API.
    let apiPath: String
    /// A user who manages the whole drive.
    let owner: APIClient
    /// `dora`, with targets relative to the folder.
    let files: DAVClient

    var drive: String { String(self.apiPath.prefix { $0 != "/" }) }

    /// Creates the three places, and the team `band`, whose member is `carl`.
    static func create(for dora: DAVClient) async throws -> [SharingPlace] {
        let ada = DAVClient(try await APIClient(dora.api.testbed, "ada"), root: "/dav/ada/")
        for (team, member) in [("crew", "dora"), ("band", "carl")] {
            try await ada.api.expect(201, "POST teams", ["name": .text(team)])
            try await ada.api.expect(
                204, "PUT teams/\(team)/members/\(member)", ["role": "manager"])
        }
        try await ada.create("private/", "private/lent/")
        try await ada.share("private/lent", with: dora, as: "manager")
        try await dora.api.eventually { try await dora.list("").count == 3 }
        func place(_ path: String, _ apiPath: String, _ owner: APIClient) -> SharingPlace {
            let files = DAVClient(dora.api, root: "/remote.php/dav/files/dora\(path)/")
            return SharingPlace(path: path, apiPath: apiPath, owner: owner, files: files)
        }
        return [
            place("", "dora", dora.api), place("/lent (ada)", "ada/private/lent", ada.api),
            place("/crew (team)", "crew", dora.api),
        ]
    }

    /// Runs a test in each place, which has `given/a.txt`. Afterwards `dora` deletes her shares.
    static func run(
        _ test: @escaping @Sendable (DAVClient, DAVClient, SharingPlace) async throws -> Void
    ) throws {
        try DAVClient.run(.nextcloud, withSlotsFor: ["ada", "crew", "band", "unknown"]) {
            dora, carl in
            for place in try await Self.create(for: dora) {
                try await place.files.create("given/", "given/a.txt")
                try await test(dora, carl, place)
                for share in try await dora.ocs("GET \(Self.shares)").list("") {
                    try await dora.ocs("DELETE \(Self.shares)/\(share.string("id"))")
                }
                expectEqual(try await dora.ocs("GET \(Self.shares)"), [])
            }
        }
    }

    /// Returns an item's ID in the files API.
    func id(of name: String) async throws -> String {
        try await self.owner.get("files?path=\(self.apiPath)/\(name)").string("id")
    }

    /// Lets `dora` share `given` through the files API, and waits until it is mounted.
    func give(to user: DAVClient, as role: String) async throws {
        let id = try await self.id(of: "given")
        try await self.files.api.expect(
            201, "POST files/\(id)/grants", ["username": .text(user.api.name), "role": .text(role)])
        try await user.api.accept(id)
        try await user.api.eventually { try await user.permissions()["\(self.mount)/"] != nil }
    }

    /// The name of `given` in a recipient's tree.
    var mount: String { "given (\(self.drive))" }
}
