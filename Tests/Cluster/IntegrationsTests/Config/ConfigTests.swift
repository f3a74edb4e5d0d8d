import Catalog
import ClusterClient
import Formats
import IORuntime
import MetaNode
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

/// The rules of all sections, with `mail` as the example.
@Suite struct ConfigTests {
    static let mail: JSONValue = [
        "host": "smtp.example.com", "from": "files@example.com", "password": "hunter2",
    ]

    private static func field(_ name: String, _ ada: APIClient) async throws -> JSONValue {
        try await ada.get("config").list("sections").only { $0["name"] == "mail" }.list("fields")
            .only { $0["name"] == .text(name) }
    }

    @Test func `every section is well-formed`() {
        for section in ConfigSection.all {
            let (name, fields) = (section.name, section.fields)
            let defaults = Dictionary(fields.map { ($0.name, $0.defaultValue) }) { $1 }
            expectEqual(defaults.count, fields.count, name)
            expectEqual(section.problem(with: defaults), nil)
            expectEqual(section.check?(ClusterConfig()[section]), nil)
            expectTrue(fields.count { $0.kind == .secret } <= 1, name)
            // Otherwise an administrator could have the secret sent to another server.
            expectTrue(
                section.secretField == nil || section.isOperatorOnly
                    || fields.contains { $0.erasesSecret }, name)
            let lines = fields.count { $0.kind == .lines } * ConfigField.maxLinesBytes
            expectTrue(lines + fields.count * 1_100 < CatalogLimits.rowValueBytes, name)
        }
    }

    @Test func `a section has a test if it describes one`() throws {
        try APIClient.run { ada, _ in
            for section in ConfigSection.all {
                let text = try await ada.expect(200, "POST config/\(section.name)/test", [:]).text
                expectEqual(text.contains("has no test"), section.testHelp == nil, text)
            }
        }
    }

    @Test func `an invalid change names its field, and changes nothing`() throws {
        try APIClient.run { ada, _ in
            let long = JSONValue.text(String(repeating: "a", count: 20_000))
            let changes: [(String, JSONValue)] = [
                ("port", "0"), ("port", "x"), ("encryption", "none"), ("username", "a\r\nb"),
                ("username", long), ("password", long), ("from", .null), ("hots", "a"),
            ]
            for (name, value) in changes {
                try await ada.expect(
                    400, "PATCH config/mail", Self.mail.with(.object([.init(name, value)]))
                ).has(["field": .text(name)])
            }
            try await Self.field("host", ada).has(["value": "", "is_set": false])
            expectEqual(try await MailFixture.secret(ada.testbed), nil)
        }
    }

    @Test func `a secret reaches only meta nodes, and is erased when its server changes`() throws {
        try APIClient.run { ada, _ in
            let testbed = ada.testbed
            var texts = [try await ada.expect(200, "PATCH config/mail", Self.mail).text]
            try await ada.expect(200, "PATCH config/mail", ["host": "smtp.example.com"])
            try await ada.expect(200, "PATCH config/mail", ["from_name": "Fernhill"])
            for index in 0..<3 {
                expectEqual(try await MailFixture.secret(testbed, on: index), "hunter2")
            }
            try await Self.field("password", ada.at(1)).has(["value": "", "is_set": true])
            let cluster = try testbed.node(1).cluster
            let queried = await testbed.cluster.run(on: testbed[1]) {
                try? await cluster.config(deadline: testbed[1].environment.now + .seconds(5))
            }
            expectEqual(queried??[.mail].row.wrappedSecret, [])

            let log = try await ada.get("audit?drive=ada").text
            expectTrue(log.contains("“mail” settings: from, host, password"), log)
            texts += [log] + testbed.simulator.trace.lines
            expectTrue(!texts.contains { $0.contains("hunter2") })

            let erasing: [JSONValue] = [
                ["host": "evil.example"], ["port": "1"], ["password": .null],
            ]
            for change in erasing {
                try await ada.expect(200, "PATCH config/mail", Self.mail)
                try await ada.expect(200, "PATCH config/mail", change)
                expectEqual(try await MailFixture.secret(testbed), nil)
            }
        }
    }

    @Test func `a compromised edge can't change or test without an administrator`() throws {
        try APIClient.run { ada, ben in
            try await ada.expect(403, "PATCH config/network", ["allow": "a:1"])
            let (testbed, cluster) = (ada.testbed, try ada.testbed.node(1).cluster)
            let results = await testbed.cluster.run(on: testbed[1]) { () -> [Bool] in
                let deadline = testbed[1].environment.now + .seconds(10)
                var results: [Bool] = []
                for (section, field, token) in [
                    ("network", "allow", ada.token), ("mail", "username", ben.token),
                    ("mail", "username", ada.token),
                ] {
                    let change = ChangeConfig(section, values: [field: "a:1"])
                    let outcome = try? await cluster.submit(change, with: token, deadline: deadline)
                    results.append(outcome == .configChanged)
                }
                for token in [nil, ben.token, ada.token] {
                    let request = ConfigTestRequest(section: "network", input: "", token: token)
                    results.append(
                        (try? await cluster.test(request, deadline: deadline)) != .forbidden)
                }
                return results
            }
            expectEqual(results, [false, false, true, false, false, true])
        }
    }
}
