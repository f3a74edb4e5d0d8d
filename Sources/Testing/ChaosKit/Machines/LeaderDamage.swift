import IORuntime
import Primitives

/// The `corrupt-leaders` scenario: one flipped bit in each leader's metadata must lose no file.
extension MachineScenario.Fault {
    private static let graceSeconds = 10
    /// With these, a wrong recount would delete chunks before the scenario ends.
    static let quickCollection = [
        "--recount-interval", "3s", "--deletion-grace", "\(Self.graceSeconds)s",
        "--comparison-interval", "40s",
    ]

    static let corruptLeaders = Self(summary: "a bit flips in each leader's state", nodeCount: 5) {
        run, nodes in
        let cluster = run.cluster
        try await run.script("upload_tree")
        let leaders = await cluster.leaders().sorted { $0.key < $1.key }
        for node in nodes {
            // A graceful shutdown writes the state to tables. The node then gets its groups back.
            _ = try await cluster.terminate(node)
            for (group, leader) in leaders where leader == node {
                try await run.script("flip_bit", cluster.directory(of: node), "\(group)")
            }
            try await run.start([node])
            try await cluster.awaitReady([node])
        }
        try await run.holdfast(["backup", "create", "--to", cluster.plan.directory + "/backups"])
        for (group, node) in leaders {
            try await run.expect("node \(node) to replace group \(group)", within: .seconds(300)) {
                try await run.log(of: node).split(separator: "\n").contains {
                    $0.contains("snapshot installed") && $0.contains("group=\(group) ")
                }
            }
        }
        try await run.awaitHealth()
        try await cluster.wait(for: .seconds(3 * Self.graceSeconds))

        let admins = cluster.variables.adminAddresses.map { "\($0)" }.joined(separator: ",")
        try await cluster.environment.execute(
            cluster.plan.program, ["cache", "purge", "--admin", admins])
        try await cluster.kill(Array(nodes.prefix(2)))
        try await run.awaitWrites()
        try await run.script("compare_tree", cluster.plan.directory)
        try await cluster.startAll()

        var plan = cluster.plan
        (plan.directory, plan.nodeCount) = (plan.directory + "/restored", 1)
        let restored = try await ProcessCluster.create(plan, in: cluster.environment)
        try await restored.startAll()
        try await run.script("restore_into", plan.directory)
        try await run.script("compare_tree", plan.directory)
        await restored.killAll()
        return "\(leaders.count) replicas were replaced; without two nodes, and after a restore, "
            + "the tree is complete"
    }
}
