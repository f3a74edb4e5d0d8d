import Catalog
import Formats
import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite(.short) struct BucketAuditTests {
    @Test func `a change is recorded once although its edge never learns of it`() throws {
        try APIClient.run(nodeCount: 4, withSlotsFor: ["app"]) { ada, _ in
            let testbed = ada.testbed
            let leader = try await testbed.leader()
            let edge = testbed[3] === leader ? 2 : 3
            try await ada.at(edge).expect(200, "PUT /app")
            try await ada.at(edge).expect(200, "GET /app?acl")
            testbed.simulator.network.partition(
                testbed.others(than: testbed[edge]), from: [testbed[edge]], .oneWay)
            let body = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
            let address = SimulatedClient.edge(of: testbed[edge])
            async let lost = ada.at(edge).exchange(
                "PUT", "/app?versioning", body: Array(body.utf8), with: address)
            try await ada.wait(.milliseconds(200))
            testbed[edge].crash()
            _ = try? await lost
            try await ada.wait(.seconds(3))
            expectTrue(try await ada.expect(200, "GET /app?versioning").text.contains("Enabled"))
            expectEqual(try await ada.auditLog("ada").count { $0 == "bucketChanged ada app" }, 1)
        }
    }

    @Test(.full) func `an account event is recorded although its edge never learns of it`() throws {
        try APIClient.run(nodeCount: 4, hasAllSlots: true) { ada, _ in
            let testbed = ada.testbed
            let leader = try await testbed.leader()
            let edge = testbed[3] === leader ? 2 : 3
            try await ada.at(edge).expect(204, "PUT branding", ["name": "Old"])
            try await ada.wait(.seconds(2))
            try await ada.at(edge).expect(200, "GET me")
            testbed.simulator.network.partition(
                testbed.others(than: testbed[edge]), from: [testbed[edge]], .oneWay)
            let address = SimulatedClient.edge(of: testbed[edge])
            async let lost = ada.at(edge).exchange(
                "PUT", "/v1/branding", headers: [("Content-Type", "application/json")],
                body: Array(#"{"name": "New"}"#.utf8), with: address)
            try await ada.wait(.milliseconds(200))
            testbed[edge].crash()
            _ = try? await lost
            try await ada.wait(.seconds(3))
            expectEqual(try await ada.get("branding").string("name"), "New")
            expectEqual(try await ada.auditLog("ada").count { $0.hasSuffix("all users") }, 2)
        }
    }

    @Test func `the newest entry of a published bucket says that it is public`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        settings.buckets += ["ada", "app"].compactMap { BucketName($0) }
        try Testbed(settings).run { testbed in
            let ada = try await APIClient(testbed, "ada")
            try await ada.expect(204, "POST buckets", ["name": "app"])
            try await ada.expect(204, "PUT buckets/app/access", ["public": true])
            try await ada.eventually {
                try await ada.auditLog("ada").count { $0 == "bucketChanged ada app" } == 2
            }
            expectEqual(
                try await ada.get("audit").string("entries.0.description"),
                "Changed the bucket “app”: public policy")
        }
    }

    @Test(.ci) func `only a bypass that overcomes a retention is recorded as one`() throws {
        try APIClient.run(hasAllSlots: true) { ada, _ in
            try await ada.expect(200, "PATCH config/object_lock", ["allow": "on"])
            try await ada.waitForRevocation()
            try await ada.expect(
                200, "PUT /app", headers: ["x-amz-bucket-object-lock-enabled": "true"])
            let until = ISOTime.text(ada.cluster.clientEnvironment.wallClock + .seconds(3_600))
            let lock = [
                "x-amz-object-lock-mode": "GOVERNANCE",
                "x-amz-object-lock-retain-until-date": until,
            ]
            let bypass = ["x-amz-bypass-governance-retention": "true"]
            for (name, headers) in [("free", [:]), ("locked", lock)] {
                var ids: [String] = []
                for number in 0..<3 {
                    let put = try await ada.expect(
                        200, "PUT /app/\(name)\(number)", headers: headers)
                    ids.append(put.requiredHeader("x-amz-version-id"))
                }
                try await ada.expect(
                    204, "DELETE /app/\(name)0?versionId=\(ids[0])", headers: bypass)
                let object = "<Object><Key>\(name)1</Key><VersionId>\(ids[1])</VersionId></Object>"
                try await ada.expect(
                    200, "POST /app?delete", text: "<Delete>\(object)</Delete>", headers: bypass)
                try await ada.expect(
                    200, "PUT /app/\(name)2?retention", text: "<Retention/>", headers: bypass)
            }
            try await ada.wait(.seconds(2))
            let bypasses = try await ada.get("audit").list("entries")
                .filter { String(decoding: $0.bytes, as: UTF8.self).contains("bypassing") }
            expectEqual(
                bypasses.map { $0.string("name") }, ["app/locked2", "app/locked1", "app/locked0"])
        }
    }
}
