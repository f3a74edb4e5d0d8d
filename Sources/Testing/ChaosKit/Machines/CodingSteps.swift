import Health
import Primitives

/// The steps of the `erasure-coding` scenario.
extension MachineScenario.Fault {
    /// Space is saved only once whole copies are gone, so that reads depend on fragments.
    private static let minSavedBytes: UInt64 = 48 << 20

    static let killEachPairWhileCoded = Self(summary: "coding is turned on", nodeCount: 5) {
        run, nodes in
        try await run.holdfast(["coding", "on", "3+2", "--after", "1s"])
        try await run.expect("fragments to replace copies", within: .seconds(300)) {
            await run.cluster.status()?.repairs.bytesSaved ?? 0 >= Self.minSavedBytes
        }
        let requestCount = await run.workload.history.entries.count
        for first in nodes {
            for second in nodes where second > first {
                try await Self.readBack(requestCount, without: [first, second], run)
            }
        }
        return String(try await run.holdfast(["coding", "status"]).prefix { !$0.isNewline })
    }

    static let returnToCopies = Self(summary: "coding is turned off", nodeCount: 5) { run, _ in
        try await run.holdfast(["coding", "off"])
        try await run.expect("copies to replace all fragments", within: .seconds(300)) {
            guard let status = await run.cluster.status() else { return false }
            return status.hasCountedCopies && status.repairs.codedDiskBytes == 0
        }
        return "no fragment is left"
    }

    /// Reads the files of the first requests from the stores. The history's check compares them.
    private static func readBack(_ requestCount: Int, without pair: [NodeID], _ run: MachineRun)
        async throws
    {
        let (cluster, names) = (run.cluster, "nodes \(pair[0]) and \(pair[1])")
        let admins = cluster.variables.adminAddresses.map { "\($0)" }.joined(separator: ",")
        try await cluster.environment.execute(
            cluster.plan.program, ["cache", "purge", "--admin", admins])
        try await cluster.kill(pair)
        cluster.timeline.fault("killed \(names)")
        try await run.awaitWrites()
        let others = cluster.nodes.filter { !pair.contains($0) }
        guard await run.workload.readEverything(through: others, ofFirst: requestCount) else {
            let failure = await run.workload.lastFailure ?? ""
            throw ChaosError.expected("every read to succeed without \(names): \(failure)")
        }
        run.report("  read the files back without \(names)")
        try await cluster.startAll()
        try await run.awaitWrites()
    }
}
