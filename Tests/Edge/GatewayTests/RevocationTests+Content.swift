import Catalog
import Formats
import Gateway
import HTTPSyntax
import Health
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

/// Crosses every call that moves content with the ways in which it can lose its permission.
extension RevocationTests {
    enum Loss: CaseIterable, Sendable { case nothing, share, user, finding }

    @Test(.ci) func `every route that moves content has a call, which ends with its share`() throws
    {
        try Self.checkCalls(losing: .share) { calls in
            let routes = try await ContentRoutes.all(calls.ada)
            let known = Set(calls.calls.map(\.route)).union(ContentRoutes.withoutTransfer)
                .union(ContentRoutes.testedElsewhere.keys)
            expectEqual(
                routes.subtracting(known).sorted(), [], "add to ContentCalls or ContentRoutes")
            expectEqual(known.subtracting(routes).sorted(), [], "these routes no longer exist")
        }
    }

    @Test(.full, arguments: [Loss.nothing, .user, .finding])
    func `a call that moves content ends with its user or a finding, and only then`(loss: Loss)
        throws
    {
        try Self.checkCalls(losing: loss) { _ in }
    }

    private static func checkCalls(
        losing loss: Loss, then finish: @escaping @Sendable (ContentCalls) async throws -> Void
    ) throws {
        try Testbed(ContentCalls.settings).run(within: .seconds(900)) { testbed in
            let calls = try await ContentCalls(testbed)
            let ada = calls.ada
            if loss == .finding {
                // No scanner listens there, so all content stays due.
                try await testbed.configure(.scanning, ["clamd": "10.9.9.9:3310"])
                try await ada.wait(.seconds(5))
            }
            let before = try await ada.get("files/\(calls.folder)").value("size")
            ContentCalls.slowDownDisks(testbed, to: .seconds(2))
            var requests: [OpenRequest] = []
            let chosen = calls.calls.filter { loss != .finding || $0.need == .reading }
            for call in chosen { requests.append(try await call.begin(by: calls.ben)) }
            try await ada.wait(.milliseconds(200))
            switch loss {
            case .nothing: break
            case .share: try await ada.call("DELETE", "/v1/files/ada:1/grants/ben")
            case .user: try await ada.call("PATCH", "/v1/users/ben", ["disabled": true])
            case .finding:
                // The second finding in `old` is for its old version.
                for name in calls.sources.keys.sorted() + ["old"] {
                    try await Self.recordFinding(in: calls.sources[name] ?? "", testbed)
                }
            }
            // Every call now waits for a disk. If the rest were as slow, writes would time out.
            ContentCalls.slowDownDisks(testbed, to: .microseconds(20))
            for (call, request) in zip(chosen, requests) {
                let response = try await request.read(for: .seconds(60))
                expectTrue(response.status < 500, "\(call.route): \(response.status)")
                let isSpared = loss == .nothing || loss == .share && call.need == .nothing
                expectEqual(
                    call.isServed(response), isSpared,
                    "\(call.route): \(call.line.prefix(70)): \(response.status) "
                        + String(decoding: response.body.prefix(200), as: UTF8.self))
            }
            if loss != .nothing {
                try await ada.get("files?path=crew").has(["size": 0])
                try await ada.get("files/\(calls.folder)").has(["size": before])
            }
            try await finish(calls)
        }
    }

    /// Records a finding for the newest content of a file that is due for a scan.
    static func recordFinding(in id: String, _ testbed: Testbed) async throws {
        let query = DueContentQuery(of: try #require(DriveItem(id: id)))
        let isRecorded = try await testbed.retry {
            await $0.withAccess(on: testbed[0]) { access, _, deadline -> Bool in
                let due = try await access.metadata.query(query, deadline: deadline)
                guard let content = due.found?.target else { return false }
                let finding = RecordScan(.infected(signature: "Test"), of: content)
                _ = try await access.metadata.submit(finding, deadline: deadline)
                return true
            }
        }
        expectTrue(isRecorded, id)
    }

    @Test func `no decoder starts for a user who was disabled while waiting for it`() throws {
        try Testbed(ContentCalls.settings).run { testbed in
            let ada = try await APIClient(testbed, "ada")
            let ben = try await APIClient(testbed, "ben")
            let pdf = Array("%PDF-1.4".utf8) + [UInt8].large(20 << 10)
            let id = try await ben.expect(201, "PUT content/ben/a.pdf", body: pdf).string("id")
            try await ada.wait(.seconds(5))
            let read = try testbed.node(ben.edge).registry
                .counter("holdfast_access_bytes_read_total", help: "")
            ContentCalls.slowDownDisks(testbed)
            var requests: [OpenRequest] = []
            for _ in 0..<20 {
                requests.append(try await OpenRequest(ben, "GET files/\(id)/pages/1"))
            }
            let before = read.value
            try await ada.call("PATCH", "/v1/users/ben", ["disabled": true])
            try await ada.wait(.seconds(4))
            let started = read.value
            for request in requests { _ = try await request.read(for: .seconds(30)) }
            expectTrue(started > before)
            expectEqual(read.value, started)
        }
    }

    @Test(.ci) func `hashing reused chunks is charged to its user, and ends with them`() throws {
        try Testbed(ContentCalls.settings).run(within: .seconds(900)) { testbed in
            let ada = try await APIClient(testbed, "ada")
            let ben = try await APIClient(testbed, "ben")
            let parts = [UInt8].large(600 << 10).parts(of: 300 << 10)
            try await ContentCalls.announce(parts, at: "ben/first", by: ben)
            let node = try testbed.node(ben.edge)
            let read = node.registry.counter("holdfast_access_bytes_read_total", help: "")
            ContentCalls.slowDownDisks(testbed)
            // These 60 MB would take minutes, and their client doesn't wait.
            let plan = ContentCalls.plan((1...200).map { parts[$0 % 2] }, at: "ben/reused").bytes
            let request = try await OpenRequest(
                ben, "POST uploads",
                headers: ["Content-Type: application/json", "Content-Length: \(plan.count)"],
                body: plan)
            try await ada.wait(.seconds(10))
            try await request.close()
            let tenants = try await ada.get("cluster").list("tenants")
            let charged = tenants.first { $0["name"] == "ben" }?["bytes"]?.integer(as: Int.self)
            expectTrue(charged ?? 0 > 2 << 20, "\(tenants)")
            try await ada.call("PATCH", "/v1/users/ben", ["disabled": true])
            try await ada.wait(.seconds(3))
            let atRevocation = read.value
            try await ada.wait(.seconds(20))
            expectTrue(atRevocation > 2 << 20)
            expectEqual(read.value, atRevocation)
        }
    }
}
