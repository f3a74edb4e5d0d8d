// holdfast-simulate runs deterministic simulations from the command line, to explore more seeds and
// crash points than the tests do, or to replay a failure with its trace. Start with
// `HoldfastSimulate`, which parses the options and calls `SeedRuns` or `ScenarioRuns`. Both spread
// their runs over `WorkerProcesses`.

import IORuntime
import Settings
import Simulation
import Workloads

@main
enum HoldfastSimulate {
    private static let scenarioNames = CrashScenario.allCases.map(\.rawValue).joined(
        separator: ", ")
    private static let featureNames = SyncReduction.Feature.allCases.map(\.rawValue).joined(
        separator: ",")
    private static let usage = """
        usage: holdfast-simulate [OPTIONS]
               holdfast-simulate --sync [OPTIONS]
               holdfast-simulate --fault NAME [OPTIONS]
               holdfast-simulate --scenario NAME [OPTIONS]
               holdfast-simulate --list FILE [--jobs N]
               holdfast-simulate --bug NAME|all [--jobs N]

        Runs a cluster of production nodes on one thread in virtual time, with a random workload
        and random faults, and checks the result. A seed reproduces its run exactly.

          --seed S         the first seed (default 1)
          --seeds N        the number of consecutive seeds (default 1)
          --seconds N      run consecutive seeds for this much real time
          --nodes N        the number of nodes: 1, or at least 3 (default: the seed
                           chooses); seeds that change voters add a spare
          --minutes M      virtual minutes of workload and faults (default: half a minute)
          --workload NAME  only one of \(Workloads.all.map { $0.name }.joined(separator: ", "))
          --no-rare-paths  don't force rare paths; otherwise 100 seeds must reach them all
          --trace          print the trace to standard error
          --jobs N         the number of worker processes (default: one per processor)

        With --sync, devices run the sync agent while their users edit files. Afterwards all copies
        must be equal, and no edit may be lost. The seed chooses the number of nodes, and the
        default is half a minute.

          --shrink         reduce a failing seed to a few steps, and print them as a story
          --keep TEXT      with --shrink, keep a violation that has this text, instead of
                           one of the first one's kind
          --story          print the steps, what users do, and the faults
          --without LIST   switch off features, separated by commas:
                           \(featureNames)
          --steps LIST     take only these steps, as --story names them
          --until N        stop the users and the faults after N virtual seconds

        With --fault, disks return to a snapshot (restore-one, restore-all), a node runs twice
        (clone), or all clocks are wrong for a while (wrong-clocks). Afterwards files, their
        history, backups and synced folders are checked. With slow-upload, forced-drain,
        restored-store, dying-stores or nearly-full, stores are replaced or lost, and the disks must
        confirm whatever status, ok-to-stop and drains call safe. With empty-volumes, identical
        nodes form a cluster while they crash, are cut off and lose their volumes.

        With --scenario, one client runs a short script on five nodes, and machines crash just
        before a chosen step: a sync, a directory change, a write batch or a message. After
        recovery, the objects are compared with what was acknowledged. A crash mode is a kill or a
        power cut of one machine, or a power cut of all.

          --scenario NAME  \(scenarioNames), or all
          --every-step     crash at every step, in every mode
          --sample N       crash at N evenly spaced steps, in every mode
          --at MODE:STEPS  crash at one step or at each step of a range: n3-killed:117,
                           n1-power-cut:1-20, all-power-cut:9

        The scenarios founding, founding-of-three, lost-volumes and lost-data start identical nodes
        from empty volumes, and are not part of all. They have further modes, such as n1-isolated,
        n1-emptied and minority-orphaned. There must never be a second cluster or a second vote.

        With --raft, each seed runs 50 Raft groups without the rest of a node, and checks Raft's
        safety properties after every step.

        With --bug, a known bug is switched on, and seeds run until one catches it. The run fails
        if none does within the bug's limit. Add --seed to run given seeds with the bug instead.

        With --list, each line of FILE holds the arguments of a run. A comment starts with #.

        Prints one line per run, or per crash mode, and after a failure the command that repeats
        it. Exits with 0 on success, 1 if a check failed, and 2 for a usage error.

        """

    private static let parser = OptionParser(
        flags: ["trace", "every-step", "sync", "no-rare-paths", "raft", "shrink", "story"],
        values: [
            "seed", "seeds", "nodes", "minutes", "jobs", "scenario", "sample", "at", "seconds",
            "list", "workload", "bug", "fault", "without", "steps", "until", "keep",
        ])

    static func main() {
        RealEnvironment.run(loopCount: 1) { environment in
            await Self.run(ProgramEnvironment.arguments, in: environment)
        }
    }

    private static func run(_ words: [String], in environment: RealEnvironment) async -> Int32 {
        let options: ParsedOptions
        do throws(OptionError) { options = try Self.parser.parse(words) } catch {
            if error == .helpRequested {
                Terminal.write(Self.usage, to: .output)
                return 0
            }
            return Self.usageError("\(error)")
        }
        let passed: Bool
        do throws(UsageError) {
            let jobs = try options.number("jobs", in: 1...1024)
            let workers = try WorkerProcesses(environment, width: jobs.map(Int.init))
            let isAlone = words.count { $0.hasPrefix("--") } == (jobs == nil ? 1 : 2)
            for name in ["shrink", "story", "without", "steps", "until"]
            where options.isGiven(name) && !options.flag("sync") {
                throw UsageError(reason: "option '--\(name)' can only be used with --sync")
            }
            if options.isGiven("keep"), !options.flag("shrink") {
                throw UsageError(reason: "option '--keep' can only be used with --shrink")
            }
            if let path = options.value("list") {
                guard isAlone else {
                    throw UsageError(reason: "only --jobs can be used with --list")
                }
                passed = try await SeedList(path, workers, in: environment).run()
            } else if let name = options.value("bug"), !options.isGiven("seed") {
                guard isAlone else {
                    throw UsageError(reason: "--bug needs --seed to be used with other options")
                }
                passed = try await BugHunt(name, workers).run()
            } else if options.isGiven("scenario") {
                passed = try await ScenarioRuns(options, workers).run()
            } else if options.flag("shrink") {
                var shrinker = try SeedShrinker(options, workers)
                passed = await shrinker.run()
            } else {
                passed = try await SeedRuns(options, workers).run()
            }
        } catch {
            return Self.usageError(error.reason)
        }
        return passed ? 0 : 1
    }

    /// Prints the result of a run.
    static func show(_ line: String, _ violations: [String]) {
        Terminal.write(
            line + "\n" + violations.map { "  violation: \($0)\n" }.joined(), to: .output)
    }

    /// Prints the command that repeats a failed run.
    static func showCommand(_ arguments: [String]) {
        let program = ProgramEnvironment.executablePath ?? "holdfast-simulate"
        Terminal.write("  repeat: \(program) \(arguments.joined(separator: " "))\n", to: .output)
    }

    private static func usageError(_ reason: String) -> Int32 {
        Terminal.write("error: \(reason); see holdfast-simulate --help\n", to: .errors)
        return 2
    }
}

/// An invalid command line.
struct UsageError: Error { let reason: String }

extension ParsedOptions {
    /// Prints a line of the trace, or is `nil` without `--trace`.
    var traceEcho: ((String) -> Void)? {
        guard self.flag("trace") else { return nil }
        return { Terminal.write($0 + "\n", to: .errors) }
    }

    func number(_ name: String, in range: ClosedRange<UInt64>) throws(UsageError) -> UInt64? {
        guard let text = self.value(name) else { return nil }
        guard let number = UInt64(text), range.contains(number) else {
            throw UsageError(
                reason: "--\(name): invalid value '\(text)': expected a number from "
                    + "\(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    func seeds(defaultCount: UInt64) throws(UsageError) -> [UInt64] {
        let first = try self.number("seed", in: 0...UInt64.max) ?? 1
        let count = try self.number("seeds", in: 1...1_000_000) ?? defaultCount
        return (0..<count).map { first &+ $0 }
    }

    func forbid(_ others: [String], with mode: String) throws(UsageError) {
        guard self.isGiven(mode), let name = others.first(where: self.isGiven) else { return }
        throw UsageError(reason: "option '--\(name)' can't be used with --\(mode)")
    }
}
