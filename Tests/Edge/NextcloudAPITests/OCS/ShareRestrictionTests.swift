import Formats
import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

/// The OCS sharing API enforces or rejects the restrictions of users and administrators.
@Suite struct ShareRestrictionTests {
    private static let shares = SharingPlace.shares
    private static let post = "POST \(SharingPlace.shares)"

    @Test(.ci) func `a share never allows more than was requested`() throws {
        try SharingPlace.run { dora, _, place in
            let user = "path=\(place.path)/given&shareType=0&shareWith=carl"
            let link = "path=\(place.path)/given&shareType=3"
            let noDownload = #"attributes=[{"scope":"permissions","key":"download","value":false}]"#
            var rejected: [String] = [
                "\(user)&expireDate=2001-01-01", "\(user)&password=x", "\(link)&shareWith=carl",
            ]
            for field in [
                "permissions=5", "permissions=3", "permissions=9", "permissions=0",
                "permissions=read", "hideDownload=true", noDownload, "password=100%",
                "attributes%5B0%5D%5Bkey%5D=download&attributes%5B0%5D%5Benabled%5D=false",
            ] { rejected += ["\(user)&\(field)", "\(link)&\(field)"] }
            for form in rejected { try await dora.ocs(Self.post, form, status: 400) }
            expectEqual(try await dora.ocs("GET \(Self.shares)"), [])

            // What the desktop and mobile clients send by default.
            let file = "path=\(place.path)/given/a.txt&shareType=0&shareWith=carl"
            let unset = "expireDate=&password=&hideDownload=false&attributes=[]"
            let accepted: [(String, Int)] = [
                (user, 15), ("\(user)&permissions=31&\(unset)", 15), ("\(file)&permissions=19", 3),
                ("\(file)&permissions=17", 1), ("\(link)&shareWith=&\(unset)", 1),
                ("\(link)&permissions=4", 4), ("\(link)&publicUpload=true", 15),
            ]
            for (form, permissions) in accepted {
                try await dora.ocs(Self.post, form).has(["permissions": .integer(permissions)])
            }
            let id = try await dora.ocs(Self.post, user).string("id")
            for form in ["permissions=5", "password=x"] {
                try await dora.ocs("PUT \(Self.shares)/\(id)", form, status: 400)
            }
        }
    }

    @Test func `the rules for links are advertised and enforced`() throws {
        try DAVClient.run(.nextcloud, withSlotsFor: ["ada", "crew", "band"]) { dora, _ in
            let places = try await SharingPlace.create(for: dora)
            let ada = places[1].owner
            try await ada.expect(
                200, "PATCH config/links", ["require_password": "on", "max_lifetime": "7"])
            try await ada.wait(.seconds(1))
            let rules = try await dora.capabilities().value("files_sharing.public")
            expectEqual(rules["password"], ["enforced": true])
            expectEqual(rules["expire_date"], ["enabled": true, "enforced": true, "days": 7])
            for place in places {
                try await place.files.create("secret/")
                let form = "path=\(place.path)/secret&shareType=3"
                for wrong in ["", "&password=", "&password=sesame&expireDate=2099-01-01"] {
                    try await dora.ocs(Self.post, form + wrong, status: 403)
                }
                let link = try await dora.ocs(Self.post, form + "&password=sesame")
                expectTrue(link.value("expiration") != .null)
                for wrong in ["password=", "expireDate=", "expireDate=2099-01-01"] {
                    try await dora.ocs(
                        "PUT \(Self.shares)/\(link.string("id"))", wrong, status: 403)
                }
            }
        }
    }

    @Test func `the pages of a folder's manager don't depend on the drive's other shares`() throws {
        try DAVClient.run(.nextcloud, withSlotsFor: ["ada", "crew", "band"]) { dora, _ in
            let place = try await SharingPlace.create(for: dora)[1]
            let ada = place.owner
            try await dora.ocs(Self.post, "path=\(place.path)&shareType=0&shareWith=carl")
            try await dora.ocs(Self.post, "path=\(place.path)&shareType=3")
            func cursors() async throws -> [String] {
                let first = "GET /ocs/v2.php/\(Self.shares)?format=json&reshares=true&limit=1"
                var (line, cursors) = (first, [String]())
                while true {
                    let page = try await dora.expect(200, line)
                    expectEqual(page.rows("ocs.data", "id").count, 1)
                    guard let link = page.headers.text("link"),
                        let start = link.firstRange(of: "cursor=")
                    else { return cursors }
                    let cursor = String(link[start.lowerBound...].prefix { $0 != ">" })
                    cursors.append(cursor)
                    line = "\(first)&\(cursor)"
                }
            }
            let before = try await cursors()
            expectEqual(before.count, 2)
            for name in ["a", "b", "c"] {
                let id = try await ada.create("ada/private/\(name)")
                // The last one is visible to `dora`, but its shares aren't.
                try await ada.grant("viewer", on: id, to: name == "c" ? "dora" : "carl")
                _ = try await ada.link(id)
            }
            expectEqual(try await cursors(), before)
        }
    }
}
