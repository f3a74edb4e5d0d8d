import ChaosKit
import FileClient
import Foundation
import IORuntime
import Primitives
import TestSupport
import Testing

extension ClusterTests {
    @Test(.ci) func `a node that lost its disk is replaced while writes continue`()
        async throws
    {
        try await withCluster { fixture in
            let (cluster, lost, new) = (fixture.cluster, NodeID(5), NodeID(6))
            try await fixture.client.objects.ensureBucket("members")
            try await cluster.kill([lost])
            try fixture.environment.files.removeTree(cluster.directory(of: lost) + "/data")
            try await cluster.start(lost)
            #expect(try await cluster.awaitExit(lost, within: .seconds(60)) == .exited(1))
            #expect(await cluster.logTail(of: lost).contains("holdfast node remove"))

            async let written: Void = fixture.writeObjects(60)
            await #expect(throws: TestError.self, "the node is still a voter") {
                _ = try await fixture.node(["remove", "5"])
            }
            _ = try await fixture.node(["remove", "5", "--lost"])
            try await fixture.join(new, ["--zone", "node-6"])
            #expect(try await fixture.node(["list"]).contains("node 6: active, zone node-6"))
            let all = try await fixture.groups(ofNode: 1)
            try await fixture.untilNode(6, votesIn: all)
            try await written
            #expect(try await fixture.node(["list"]).contains("node 5: removed"))
            try await fixture.untilStatusIsHealthy(nodes: 5, without: lost)

            // Everything stays readable with two of the five voters down, including the new one.
            try await cluster.kill([NodeID(1), new])
            try await fixture.compareObjects(60, through: [NodeID(2), NodeID(3), NodeID(4)])
        }
    }

    @Test(.long)
    func `a healthy node is drained, removed, and rejected from then on`() async throws {
        try await withCluster { fixture in
            let cluster = fixture.cluster
            try await fixture.client.objects.ensureBucket("members")
            async let written: Void = fixture.writeObjects(30)
            let drained = try await fixture.node(["drain", "2"])
            #expect(
                drained.hasSuffix(
                    "node 2 is drained and can be removed\n"))
            try await fixture.untilNode(2, votesIn: "none")
            _ = try await fixture.node(["remove", "2"])
            try await written

            // The removed node keeps running, but its peers reject its certificate.
            try await fixture.untilMetricsOf(
                NodeID(1), say: "holdfast_certificates_refused_total", above: 0)
            try await cluster.kill([NodeID(2)])
            try await fixture.compareObjects(30, through: [NodeID(3)])
        }
    }
}

extension ClusterTests {
    @Test(.long)
    func `the chunks of a lost disk are re-replicated, and status reports it`()
        async throws
    {
        try await withCluster { fixture in
            let (cluster, lost, new) = (fixture.cluster, NodeID(3), NodeID(6))
            try await fixture.client.objects.ensureBucket("repaired")
            func body(_ number: Int) -> [UInt8] {
                [UInt8](repeating: UInt8(number), count: 200_000 + number)
            }
            func path(_ number: Int) -> RemotePath {
                RemotePath(bucket: "repaired", key: "\(number)")
            }
            for number in 1...20 {
                try await fixture.client.objects.put(bytes: body(number), as: path(number))
            }
            try await cluster.kill([lost])
            try fixture.environment.files.removeTree(cluster.directory(of: lost) + "/data")
            _ = try await fixture.node(["remove", "3", "--lost"])
            try await fixture.join(new, ["--zone", "b"])
            try await fixture.untilNode(6, votesIn: try await fixture.groups(ofNode: 1))
            // The lost node's share goes away, and the new node gets one.
            try await fixture.until(["layout", "show", "--dir", cluster.plan.directory]) { lines in
                lines.contains { $0.hasPrefix("node 6: active") && !$0.contains(" 0.0 %") }
                    && !lines.contains { $0.hasPrefix("node 3:") }
                    && lines.last == "all chunks are fully replicated"
            }
            let admins = try fixture.currentVariables().adminAddresses
            try await fixture.until(
                ["status", "--admin", admins.map(\.description).joined(separator: ",")]
            ) { $0.contains("copies: none pending") }

            try await cluster.kill([NodeID(1), NodeID(4)])
            let client = cluster.client(edgesOf: [NodeID(2), NodeID(5)])
            for number in 1...20 {
                let found = try await client.objects.bytes(of: path(number), limit: 300_000)
                #expect(found == body(number), "\(number)")
            }
        }
    }
}

extension ClusterFixture {
    /// Repeats a command until its output satisfies a condition.
    fileprivate func until(_ words: [String], _ holds: ([Substring]) -> Bool) async throws {
        let end = self.environment.now + Self.timeout
        while true {
            let text = try await self.holdfast(words)
            if holds(text.split(separator: "\n")) { return }
            guard self.environment.now < end else { throw TestError("timed out: \(text)") }
            try await self.environment.loops[0].sleep(for: .seconds(1))
        }
    }

    private static let timeout: Duration = .seconds(90)

    /// Runs `holdfast node VERB …` with the cluster's directory.
    fileprivate func node(_ words: [String]) async throws -> String {
        try await self.holdfast(
            ["node", words[0], "--dir", self.cluster.plan.directory] + words.dropFirst())
    }

    /// Starts a new node with a join token, on the ports that follow those of the others.
    fileprivate func join(_ node: NodeID, _ options: [String] = []) async throws {
        let command = try await self.node(["add"] + options)
        let token = try #require(command.split(whereSeparator: \.isWhitespace).last)
        let port = Int(self.cluster.edge(of: NodeID(1)).address.port) - 1 + Int(node.rawValue)
        let listeners = [("http", 0), ("admin", 100), ("peer", 200), ("https", 400)]
            .flatMap { ["--\($0)-listen", "127.0.0.1:\(port + $1)"] }
        let home = self.cluster.directory(of: node)
        try self.environment.files.makeDirectory(home)
        try await self.cluster.start(node, arguments: ["--join", String(token)] + listeners)
        let end = self.environment.now + Self.timeout
        while try self.environment.files.status(home + "/identity/running.conf") == nil {
            guard self.environment.now < end else {
                throw TestError(await self.cluster.logTail(of: node))
            }
            try await self.environment.loops[0].sleep(for: .milliseconds(50))
        }
    }

    /// Returns the groups in which a node votes, as `holdfast node list` prints them.
    fileprivate func groups(ofNode number: Int) async throws -> String? {
        let lines = try await self.node(["list"]).split(separator: "\n")
        guard let line = lines.first(where: { $0.hasPrefix("node \(number):") }),
            let votes = line.range(of: "votes in ")
        else { return nil }
        return String(line[votes.upperBound...])
    }

    fileprivate func untilNode(_ number: Int, votesIn groups: String?) async throws {
        let end = self.environment.now + Self.timeout
        while try await self.groups(ofNode: number) != groups {
            guard self.environment.now < end else {
                throw TestError("timed out: \(try await self.node(["list"]))")
            }
            try await self.environment.loops[0].sleep(for: .milliseconds(500))
        }
    }

    fileprivate func currentVariables() throws -> ClusterVariables {
        let path = self.cluster.plan.directory + "/env"
        let text = String(decoding: try self.environment.files.contents(of: path), as: UTF8.self)
        return try #require(ClusterVariables(text: text))
    }

    /// Waits until `holdfast status` shows a healthy cluster at the addresses in the updated `env`.
    fileprivate func untilStatusIsHealthy(nodes: Int, without removed: NodeID) async throws {
        let variables = try self.currentVariables()
        let gone = self.cluster.variables.adminAddresses[Int(removed.rawValue) - 1]
        #expect(variables.edges.count == nodes && !variables.adminAddresses.contains(gone))
        let addresses = variables.adminAddresses.map(\.description)
        let end = self.environment.now + Self.timeout
        while true {
            let status = try await self.holdfast(
                ["status", "--admin", addresses.joined(separator: ",")])
            let showsAll = status.contains("\(nodes) of \(nodes) nodes responding")
            if showsAll, status.contains("HEALTHY") { return }
            guard self.environment.now < end else { throw TestError("timed out: \(status)") }
            try await self.environment.loops[0].sleep(for: .milliseconds(500))
        }
    }

    /// Writes small objects, about five per second.
    fileprivate func writeObjects(_ count: Int) async throws {
        for number in 0..<count {
            try await self.client.objects.put(
                bytes: [UInt8(number), 1, 2], as: RemotePath(bucket: "members", key: "\(number)"))
            try await self.environment.loops[0].sleep(for: .milliseconds(200))
        }
    }

    fileprivate func compareObjects(_ count: Int, through nodes: [NodeID]) async throws {
        let client = self.cluster.client(edgesOf: nodes)
        for number in 0..<count {
            let bytes = try await client.objects.bytes(
                of: RemotePath(bucket: "members", key: "\(number)"), limit: 16)
            #expect(bytes == [UInt8(number), 1, 2])
        }
    }

    func untilMetricsOf(
        _ node: NodeID, say name: String, above floor: Int
    ) async throws {
        let address = self.cluster.variables.adminAddresses[Int(node.rawValue) - 1]
        let end = self.environment.now + Self.timeout
        while true {
            let text = try await self.run("curl", ["-fsS", "http://\(address)/metrics"])
            let line = text.split(separator: "\n").first { $0.hasPrefix(name + " ") }
            if let value = line?.split(separator: " ").last.flatMap({ Double($0) }),
                value > Double(floor)
            {
                return
            }
            guard self.environment.now < end else {
                throw TestError("timed out waiting for \(name): \(line ?? "")")
            }
            try await self.environment.loops[0].sleep(for: .milliseconds(500))
        }
    }
}
