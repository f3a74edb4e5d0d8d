import ClusterClient
import FileClient
import Health
import IORuntime
import Node
import Primitives
import Settings

enum StatusCommand {
    static let subcommand = Subcommand(
        name: "status", summary: "show health; set log levels and repair rates",
        help: """
            Usage: holdfast status [--dir DIR | --admin HOST:PORT,…]

            Ask a node about the whole cluster, which needs no quorum. Show each node's
            state and usable space, each group's leader, and every health check that fails,
            with what to do. Of several nodes, the one that reaches the most others answers.

            Exits with 1 if a check fails, or if no node responds.

              --dir DIR          a server's or cluster's directory (default: this machine's)
              --via HOST[:PORT]  any node's peer address, if DIR is a copy of authority/
              --admin LIST       comma-separated admin addresses (or HOLDFAST_ADMIN)
              --config FILE      read settings from FILE (or HOLDFAST_CONFIG)
              --json             print one JSON object; see holdfast help json

            """,
        parser: OptionParser(flags: ["json"], values: ["dir", "via", "admin", "config"]),
        isForOperators: true,
        run: { options, environment in
            let status = try await Self.fetch(options, environment)
            let text =
                options.flag("json")
                ? JSONLine.text(status) : StatusTable(status).lines.joined(separator: "\n") + "\n"
            guard Terminal.write(text, to: .output) else { return 1 }
            return status.isDegraded ? 1 : 0
        })

    /// Runs `holdfast node ok-to-stop ID`.
    static func checkStop(_ call: Invocation) async throws {
        let node = try call.node().rawValue
        let status = try await Self.fetch(call.options, call.environment)
        guard
            status.nodes.contains(where: { $0.id == node })
                || status.caches.contains(where: { $0.node == node })
        else {
            throw CommandError.failed(
                "node \(node) is not in the cluster; see holdfast status", code: .notFound)
        }
        let reasons = status.reasonsNotToStop(node)
        Results.write(json: ["node": node, "okToStop": reasons.isEmpty, "details": reasons])
        guard reasons.isEmpty else {
            throw CommandError.failed(
                "node \(node) is not ok to stop: " + reasons.joined(separator: "; "), code: .refused
            )
        }
        OutputLine.write("node \(node) is ok to stop")
    }

    /// Asks the nodes through their peer ports.
    static func fetch(from client: ClusterOperator) async throws -> ClusterStatus {
        try await client.cluster.refreshTables(.local, by: client.environment.now + .seconds(10))
        // The first round also has to connect.
        _ = await HealthMonitor(client.cluster).check()
        return await HealthMonitor(client.cluster).check()
    }

    private static func fetch(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> ClusterStatus {
        if !options.isGiven("admin"), try options.contact() != nil {
            let call = Invocation(
                command: "status", operands: [], options: options, environment: environment)
            let client = try await call.cluster()
            var status = try await Self.fetch(from: client)
            await MissingPackages(client.cluster).add(to: &status)
            return status
        }
        let (client, addresses) = try await options.admin(in: environment)
        do { return try await client.status(at: addresses) } catch {
            let places = addresses.map(\.description).joined(separator: ", ")
            var hint = error == .cacheNode ? "" : "; start the node, or run this on another one"
            if error == .refused(status: 503) {
                hint = "; the node's log, and /readyz at that address, say what it is waiting for"
            }
            throw CommandError.failed(
                "no status from \(places): \(error)\(hint)", code: .unavailable)
        }
    }
}
