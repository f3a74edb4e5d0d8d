import IORuntime
import Primitives

/// Tests the simulator's checks: plants one bug at a time, and runs seeds until one fails.
struct BugHunt {
    private let bugs: [PlantedBug]
    private let workers: WorkerProcesses

    /// - Parameter name: A bug's name, or "all".
    init(_ name: String, _ workers: WorkerProcesses) throws(UsageError) {
        let named = name == "all" ? PlantedBug.allCases : [try PlantedBug(name: name)]
        self.bugs = named.filter { $0.hunt.maxSeeds > 0 }
        if self.bugs.isEmpty { throw UsageError(reason: "only a test catches '\(name)'") }
        self.workers = workers
    }

    /// Returns whether every bug was caught.
    func run() async -> Bool {
        var missedCount = 0
        await self.workers.schedule(self.bugs) {
            await self.hunt($0)
        } each: { index, found in
            let bug = self.bugs[index]
            let result = found ?? "MISSED by \(bug.hunt.maxSeeds) seeds"
            Terminal.write("\(bug): \(result)\n", to: .output)
            if found == nil { missedCount += 1 }
        }
        return missedCount == 0
    }

    /// Describes the first seed that fails or traps with the bug, and passes without it.
    private func hunt(_ bug: PlantedBug) async -> String? {
        let (options, maxSeeds) = bug.hunt
        for seed in 1...maxSeeds {
            let arguments = ["--seed", String(seed)] + options
            let planted = await self.workers.run(arguments + ["--bug", "\(bug)"])
            guard !planted.passed, await self.workers.run(arguments).passed else { continue }
            let reason = planted.abnormalExit ?? planted.output.dropFirst().first ?? ""
            return "caught by \(arguments.joined(separator: " ")) (limit \(maxSeeds)): "
                + reason.drop { $0 == " " }.prefix(160)
        }
        return nil
    }
}

extension PlantedBug {
    init(name: String) throws(UsageError) {
        guard let bug = Self.allCases.first(where: { "\($0)" == name }) else {
            let names = Self.allCases.map { "\($0)" }.joined(separator: ", ")
            throw UsageError(reason: "unknown bug '\(name)': expected one of \(names)")
        }
        self = bug
    }

    /// The options of the runs that look for this bug, and the number of seeds that must catch it.
    ///
    /// Any change of the code changes which seeds do. So each limit is at least 15 times the
    /// measured number of seeds per catch.
    fileprivate var hunt: (options: [String], maxSeeds: Int) {
        switch self {
        case .trustUnboundDigests: (["--workload", "hashes", "--nodes", "1"], 30)
        case .voteTwice, .voteForStaleLog: (["--raft"], 30)
        case .readWithoutQuorum, .commitOldTerm: (["--raft"], 300)
        case .skipPermissionCheck, .keepRevokedGrant:
            (["--workload", "access", "--nodes", "1"], 30)
        case .keepChangedFile: (["--workload", "access", "--nodes", "1"], 300)
        case .purgeWithoutSignIn, .revealHistory: (["--workload", "history", "--nodes", "1"], 100)
        // On one node, a job needs no network, and is over before its editor can interfere.
        case .cleanUpOthersItems: (["--workload", "history", "--nodes", "3"], 300)
        case .ignoreLock: (["--workload", "files", "--nodes", "1"], 30)
        case .unsyncedChunk: (["--workload", "files", "--nodes", "1"], 100)
        case .unsyncedLog, .ignoreInvalidation: (["--workload", "objects"], 30)
        case .commitWithoutQuorum, .applyRetryTwice: (["--workload", "objects"], 100)
        case .deleteReferencedChunk: (["--workload", "objects", "--nodes", "1"], 100)
        case .loseRowsInSlotMove: (["--workload", "objects", "--nodes", "1"], 300)
        case .acknowledgeOneCopy, .waitForSilentLeader:
            (["--workload", "objects", "--nodes", "5"], 300)
        case .deleteCopiesEarly, .colocateFragments, .wrongParity, .trustLyingSource:
            (["--workload", "objects", "--nodes", "5"], 300)
        case .countRetiredHolders: (["--fault", "slow-upload"], 30)
        // No workload is greedy. `TenantIsolationTests` plants this bug for each queue.
        case .ignoreTenants: ([], 0)
        // It needs a crash at the right step, which `DiskIncidentTests` supplies.
        case .deleteBeforeMove: ([], 0)
        // `ForgottenLookupTests` plants it for every cached lookup.
        case .forgetCachedLookup: ([], 0)
        // These only cost time, which `ReplicationCostTests` measures.
        case .keepSlowFollower, .holdBatch, .readWithoutFlush, .waitForWholeCall: ([], 0)
        }
    }
}
