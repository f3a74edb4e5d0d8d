// holdfast-chaos runs a fault scenario against a temporary cluster of real processes, and prints a
// report. `HoldfastChaos` parses the options and manages the cluster's directory. The scenarios
// themselves are in ChaosKit, and chaos/README.md describes them.

import ChaosKit
import IORuntime
import Primitives
import Settings

@main
enum HoldfastChaos {
    private static let help = """
        usage: holdfast-chaos kill-nodes [--minutes M] [--seed S] [--dir DIR]
               holdfast-chaos failover [--kills N] [--pauses N] [--dir DIR]
               holdfast-chaos partitions [--faults NAME,…] [--seconds N] [--seed S] [--dir DIR]
               holdfast-chaos noisy-neighbor [--dir DIR]
               holdfast-chaos upgrade OLD_PROGRAM [--seed S] [--dir DIR]
               holdfast-chaos SCENARIO [--seed S] [--dir DIR]
               holdfast-chaos list
               holdfast-chaos check FILE

        Runs a fault scenario against a new cluster of five processes on free local ports. Exits
        with 0 on success, 1 if a check failed, and 2 for a usage error.

        kill-nodes uploads and downloads through all edges while it kills (SIGKILL) and restarts
        nodes, one at a time and then two at once. It then reads back every acknowledged write.

          --minutes M   the duration of the load, 1 to 1440 (default 2)
          --seed S      determines contents and kills, but not timing (default: random)

        failover measures how long small writes stall when a group's leader is killed (SIGKILL) or
        paused (SIGSTOP), and reports the median, the 99th percentile and the maximum.

          --kills N     the number of leaders to kill, 0 to 1000 (default 50)
          --pauses N    the number of leaders to pause afterwards, 0 to 1000 (default 10)

        partitions cuts and delays the links between nodes while clients use all edges. It checks
        that the history is linearizable, that healthy edges serve, and that the others refuse.

          --faults NAME,…  the faults to inject, in order (default: all): minority, leader,
                        one-way, link, bridge, ring, stalls, flapping, mixed
          --seconds N   the duration of each fault, 8 to 60 (default 12)
          --seed S      determines requests and faults, but not timing (default: random)

        noisy-neighbor lets one user after another take all they can of a shared resource, and
        reports the latency and failures of another user. It needs the program vips.

        upgrade fills a cluster of an older holdfast, upgrades it node by node under load, goes
        back, upgrades it again and confirms. OLD_PROGRAM defaults to HOLDFAST_OLD_PROGRAM.
        ops/setup/build-last-release builds one, and prints its path.

        list shows all scenarios, and what each needs. The other ones inject faults of power, disks
        and clocks under the load of kill-nodes. Without root, one that needs it is reported as
        skipped, and exits with 0.

        All scenarios:

          --dir DIR     the cluster's directory, which must not exist; it is kept after a failure
                        (default: a new directory in TMPDIR)
          --page FILE   write the verdict, with a timeline of latency and faults, as a web page

        """

    /// What a scenario needs, as `list` prints it for chaos/run and chaos/soak.
    private enum Need: String {
        case user, root
        case oldProgram = "old-program"

        init(of scenario: MachineScenario) {
            self = scenario.needsOldProgram ? .oldProgram : scenario.needsRoot ? .root : .user
        }
    }

    private typealias Entry = (name: String, need: Need, options: [String], summary: String)

    private static let entries: [Entry] =
        [
            ("kill-nodes", .user, ["minutes", "seed"], "one or two nodes are killed"),
            ("failover", .user, ["kills", "pauses"], "leaders are killed and paused"),
            ("partitions", .user, ["faults", "seconds", "seed"], "links are cut and delayed"),
            ("noisy-neighbor", .user, [], "one user overloads the cluster"),
        ] + MachineScenario.all.map { ($0.name, Need(of: $0), ["seed"], $0.summary) }

    static func main() {
        var words = ProgramEnvironment.arguments[...]
        guard let name = words.popFirst() else { Self.exit(2, Self.help) }
        if ["help", "--help", "-h"].contains(name) { Self.exit(0, Self.help) }
        if name == "check" {
            let words = Array(words)
            RealEnvironment.run(loopCount: 1) { await CheckCommand.run(words, $0) }
        }
        if name == "list" {
            let lines = Self.entries.map {
                "\($0.name)\t\($0.need.rawValue)\t\($0.summary)\n"
            }
            Self.exit(0, lines.joined())
        }
        guard let entry = Self.entries.first(where: { $0.name == name }) else {
            Self.exit(2, "error: unknown scenario '\(name)'; see holdfast-chaos list\n")
        }
        let scenario: Watcher.Scenario
        let options: ParsedOptions
        do {
            let parser = OptionParser(
                values: entry.options + ["dir", "page"],
                operands: 0...(entry.need == .oldProgram ? 1 : 0))
            options = try parser.parse(Array(words))
            scenario = try Self.scenario(name, options)
        } catch OptionError.helpRequested {
            Self.exit(0, Self.help)
        } catch { Self.exit(2, "error: \(error); see holdfast-chaos --help\n") }
        let (directory, page) = (options.value("dir"), options.value("page"))
        let old = entry.need == .oldProgram ? Self.oldProgram(options) : nil
        ResourceLimits.raiseDescriptorLimit()
        RealEnvironment.run(loopCount: 1) { environment in
            await Self.run(
                scenario, named: name, directory: directory, page: page, oldProgram: old,
                environment)
        }
    }

    private static func oldProgram(_ options: ParsedOptions) -> String {
        let path = options.operands.first ?? ProgramEnvironment.variable("HOLDFAST_OLD_PROGRAM")
        guard let path, !path.isEmpty else {
            Self.exit(
                2,
                "error: missing the path of an older holdfast; to build and use one, run "
                    + "chaos/run upgrade \"$(ops/setup/build-last-release)\"\n")
        }
        return Self.absolute(path)
    }

    private static func absolute(_ path: String) -> String {
        guard !path.hasBytePrefix("/"), let current = ProgramEnvironment.currentDirectory else {
            return path
        }
        return current + "/" + path
    }

    /// Reads a scenario's options, so that a wrong one is reported before a cluster exists.
    private static func scenario(_ name: String, _ options: ParsedOptions) throws
        -> Watcher.Scenario
    {
        let sources = SettingSources(options: options)
        if name == "noisy-neighbor" { return { try await NoisyNeighbor(on: $0, report: $1).run() } }
        if name == "failover" {
            let kills = try sources.number("kills", in: 0...1000) ?? 50
            let pauses = try sources.number("pauses", in: 0...1000) ?? 10
            return { try await Failover(on: $0, report: $1).run(kills: kills, pauses: pauses) }
        }
        let given = try Self.seed(options)
        @Sendable func seed(_ cluster: ProcessCluster, _ log: (String) -> Void) -> UInt64 {
            let seed = given ?? cluster.environment.randomNumber() >> 32
            log("seed \(seed)")
            return seed
        }
        if let machine = MachineScenario.all.first(where: { $0.name == name }) {
            return { try await MachineRun(machine, on: $0, seed: seed($0, $1), report: $1).run() }
        }
        if name == "partitions" {
            let faults = try Self.faults(options)
            let span = Duration.seconds(try sources.number("seconds", in: 8...60) ?? 12)
            return {
                try await Partitions(on: $0, report: $1).run(faults, each: span, seed: seed($0, $1))
            }
        }
        let span = Duration.seconds(60) * (try sources.number("minutes", in: 1...1440) ?? 2)
        return { try await KillNodes(on: $0, seed: seed($0, $1), report: $1).run(for: span) }
    }

    private static func faults(_ options: ParsedOptions) throws -> [Partitions.Fault] {
        let all = Partitions.Fault.allCases
        guard let text = options.value("faults") else { return all }
        let names = SettingSources.list(text)
        let faults = names.compactMap(Partitions.Fault.init)
        guard !faults.isEmpty, faults.count == names.count else {
            let known = all.map(\.rawValue).joined(separator: ", ")
            throw SettingsError.malformed("--faults", value: text, expected: "some of \(known)")
        }
        return faults
    }

    private static func seed(_ options: ParsedOptions) throws -> UInt64? {
        guard let text = options.value("seed") else { return nil }
        guard let seed = UInt64(text) else {
            throw SettingsError.malformed("--seed", value: text, expected: "an integer")
        }
        return seed
    }

    private static func run(
        _ scenario: Watcher.Scenario, named name: String, directory: String?, page: String?,
        oldProgram: String?, _ environment: RealEnvironment
    ) async -> Int32 {
        let base = ProgramEnvironment.variable("TMPDIR") ?? "/tmp"
        let directory = Self.absolute(
            directory ?? "\(base)/holdfast-chaos-\(Hex.encode(environment.randomBytes(6)))")
        guard let program = HoldfastProgram.path else {
            return Self.failed("cannot find the holdfast executable")
        }
        Terminal.write("cluster in \(directory)\n", to: .output)
        do {
            var plan = ProcessCluster.Plan(program: program, directory: directory)
            plan.oldProgram = oldProgram
            let machine = MachineScenario.all.first { $0.name == name }
            machine?.configure(&plan)
            let cluster = try await ProcessCluster.create(plan, in: environment)
            if let reason = await machine?.reasonToSkip(on: cluster) {
                Terminal.write("\(reason)\n\(name): skipped faults=0 operations=0\n", to: .output)
            } else {
                let passed = await Watcher(name, cluster, page: page).run(scenario)
                await cluster.killAll()
                guard passed else {
                    Terminal.write("the cluster's data and logs are in \(directory)\n", to: .output)
                    return 1
                }
            }
            try await cluster.environment.withFiles { files in
                try files.removeTree(cluster.plan.directory)
            }
            return 0
        } catch { return Self.failed("\(error)") }
    }

    private static func failed(_ text: String) -> Int32 {
        Terminal.write("error: \(text)\n", to: .errors)
        return 1
    }

    private static func exit(_ status: Int32, _ text: String) -> Never {
        Terminal.write(text, to: status == 0 ? .output : .errors)
        RealEnvironment.run(loopCount: 1) { _ in status }
    }
}
