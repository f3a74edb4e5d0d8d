import ChaosKit
import Foundation
import Testing

extension ClusterTests {
    @Test func `people restore, share and link their files by the command line`() async throws {
        try await withCluster { fixture in
            let clients = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
                .appendingPathComponent("Clients")
            let plan = fixture.cluster.plan
            let said = try await fixture.run(
                "/usr/bin/env",
                [
                    "python3", clients.appendingPathComponent("drive_commands.py").path,
                    plan.program, plan.directory,
                ])
            #expect(said == "the commands do with drives what people want\n")
        }
    }

    @Test func `a cluster that the first build wrote opens with its users, files and shares`()
        throws
    {
        let directory = FileManager.default.temporaryDirectory.appending(path: "holdfast-\(UUID())")
        defer { try? FileManager.default.removeItem(at: directory) }
        let program = try #require(HoldfastProgram.besideThisOne)
        let script = try Process.run(
            URL(filePath: "/usr/bin/env"),
            arguments: ["python3", clients + "/first_cluster.py", program, directory.path])
        script.waitUntilExit()
        #expect(script.terminationStatus == 0)
    }

    @Test func `people and their files move to another cluster as the runbook says`() async throws {
        try await withCluster { fixture in
            let tests = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
            let root = tests.deletingLastPathComponent().deletingLastPathComponent()
            let plan = fixture.cluster.plan
            let said = try await fixture.run(
                "/usr/bin/env",
                [
                    "python3", tests.appendingPathComponent("Clients/backup.py").path, plan.program,
                    plan.directory, root.appendingPathComponent("ops/backup.md").path,
                    fixture.directory,
                ])
            #expect(said == "everything is in the other cluster\n")
        }
    }
}
