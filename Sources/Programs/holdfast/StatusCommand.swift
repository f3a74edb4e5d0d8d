import FileClient
import IORuntime
import Settings

enum StatusCommand {
    static let subcommand = Subcommand(
        name: "status", summary: "show the state of every node",
        help: """
            Usage: holdfast status [--dir DIR | --admin HOST:PORT,…]

            Query the admin port of each node. Show its zone and roles, the groups that it
            leads, Raft terms, applied entries and lag, chunks and disk space, broken links
            between nodes, cache hits, and how many failures the cluster can tolerate.

            Exits with 1 if the cluster is degraded: a node is down, unreachable or joining,
            a link is broken or lossy, a group has no leader, a log is recovering, copies
            are missing, or a metadata disk is nearly full.

              --dir DIR          a server's or cluster's directory (default: this machine's)
              --admin LIST       comma-separated admin addresses (or HOLDFAST_ADMIN)
              --config FILE      read settings from FILE (or HOLDFAST_CONFIG)
              --json             print one JSON object per line; see holdfast help json

            """,
        parser: OptionParser(flags: ["json"], values: ["dir", "admin", "config"]),
        run: { options, environment async throws(CommandError) in
            let addresses = try await options.adminAddresses(in: environment)
            let client = StatusClient(environment, loop: environment.loops[0])
            let asked = await client.query(addresses)
            let table = StatusTable(asked)
            let health = table.health
            let text =
                options.flag("json")
                ? asked.map { JSONLine.text(StatusLine($0, health)) }.joined()
                    + JSONLine.text(HealthLine(health))
                : table.lines.joined(separator: "\n") + "\n"
            guard Terminal.write(text, to: .output) else { return 1 }
            return health.isDegraded ? 1 : 0
        })
}

/// The last line of `--json`.
private struct HealthLine: Encodable {
    let degraded: Bool
    let problems: [String]

    init(_ health: ClusterHealth) {
        self.degraded = health.isDegraded
        self.problems = health.problems
    }
}

/// One node's status or error, for `--json`.
private struct StatusLine: Encodable {
    let address: String
    let state: ClusterHealth.State
    private(set) var node: NodeStatus?
    private(set) var error: String?

    init(_ asked: NodeStatusResult, _ health: ClusterHealth) {
        self.state = health.state(of: asked)
        self.address = asked.address.description
        switch asked.result {
        case .success(let status): self.node = status
        case .failure(let error): self.error = "\(error)"
        }
    }
}
