import Formats
import SimulatedAPI
import Testing

extension MobileApp {
    /// A folder in `dora`'s own drive, one that `carl` shares with her, and her team's drive.
    static let folders = ["Own", "Trip (carl)", "crew (team)"]

    /// Runs a test with `dora`'s phone. She has `role` in those `folders` that aren't her own.
    func run(
        as role: String = "editor",
        _ test: @escaping @Sendable (_ phone: DAVClient) async throws -> Void
    ) throws {
        try DAVClient.run(.nextcloud, withSlotsFor: ["ada", "crew"]) { dora, carl in
            let ada = try await APIClient(dora.api.testbed, "ada")
            try await ada.expect(201, "POST teams", ["name": "crew"])
            try await ada.expect(204, "PUT teams/crew/members/dora", ["role": .text(role)])
            try await carl.create("x/", "x/Trip/")
            try await carl.share("x/Trip", with: dora, as: role)
            let phone = try await dora.signIn(self)
            try await phone.create("Own/")
            try await dora.api.eventually { try await phone.list("").count == 4 }
            try await test(phone)
        }
    }

    static func compare(_ operation: String, _ name: String, _ literal: String) -> String {
        "<d:\(operation)>\(DAVClient.prop(name))<d:literal>\(literal)</d:literal></d:\(operation)>"
    }

    func search(
        _ phone: DAVClient, _ condition: String, in folder: String = "", limit: Int = 100
    ) async throws -> [DAVItem] {
        if self == .android {
            let allowed = try await phone.expect(200, "OPTIONS /remote.php/dav").requiredHeader(
                "allow")
            #expect(allowed.contains("SEARCH"))
        }
        let order = DAVClient.prop("d:getlastmodified")
        return try await phone.multiStatus(
            "SEARCH /remote.php/dav",
            """
            <d:searchrequest xmlns:d="DAV:"><d:basicsearch><!-- The iOS app sends comments. -->
            <d:select>\(DAVClient.prop(Self.properties))</d:select>
            <d:from><d:scope><d:href>/files/dora\(folder)</d:href>
            <d:depth>infinity</d:depth></d:scope></d:from><d:where>\(condition)</d:where>
            <d:orderby><d:order>\(order)<d:descending/></d:order></d:orderby>
            <d:limit><d:nresults>\(limit)</d:nresults></d:limit></d:basicsearch></d:searchrequest>
            """)
    }

    func favorites(_ phone: DAVClient) async throws -> [DAVItem] {
        guard self == .iOS else {
            return try await self.search(phone, Self.compare("eq", "oc:favorite", "yes"))
        }
        return try await phone.multiStatus(
            "REPORT /remote.php/dav/files/dora",
            """
            <oc:filter-files xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns">
            \(DAVClient.prop(Self.properties))
            <oc:filter-rules><oc:favorite>1</oc:favorite></oc:filter-rules></oc:filter-files>
            """)
    }

    /// Lists shares, and returns each one's fields as text. The Android app reads them as XML.
    func shares(_ phone: DAVClient, _ query: String) async throws -> [[String: String]] {
        let path = "\(sharing)/shares?\(query)"
        var shares: [[String: String]] = []
        if self == .android {
            let response = try await phone.expect(200, "GET /ocs/v2.php/\(path)")
            let list = try XMLElement.read(response.body).first("data")
            for share in list?.all("element") ?? [] {
                var fields: [String: String] = [:]
                for field in share.children { fields[field.name] = field.text }
                shares.append(fields)
            }
        } else {
            for share in try await phone.ocs("GET \(path)").list("") {
                var fields: [String: String] = [:]
                for name in share.names ?? [] {
                    let value = share.value(name)
                    fields[name] = value.text ?? String(decoding: value.bytes, as: UTF8.self)
                }
                shares.append(fields)
            }
        }
        return shares
    }
}

extension DAVClient {
    /// Returns the URL from which an app's media player streams a file.
    func directURL(of path: String) async throws -> String {
        let id = try await self.property("oc:fileid", of: path)
        return try await self.ocs("POST apps/dav/api/v1/direct", "fileId=\(id)").string("url")
    }
}
