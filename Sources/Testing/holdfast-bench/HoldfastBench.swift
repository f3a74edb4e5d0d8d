// holdfast-bench generates load on the metadata groups of a running cluster, bypassing edges and
// stores. Start with `HoldfastBench`, which dispatches to `MetaCommand` (throughput and latency of
// `MetaWorkload`). ops/bench/README.md explains how to run it.

import IORuntime

@main
enum HoldfastBench {
    private static let usage = """
        usage: holdfast-bench COMMAND [OPTIONS]

          meta    measure puts and reads of small objects on the metadata groups; prints JSON

        Run `holdfast-bench COMMAND --help` for details. Exits with 0 on success, 1 if the workload
        failed, and 2 for a usage error.

        """

    static func main() {
        // Use a single loop, so that no hop between loops is included in the latencies.
        RealEnvironment.run(loopCount: 1) { environment in
            var words = ProgramEnvironment.arguments
            guard !words.isEmpty else {
                Terminal.write(Self.usage, to: .errors)
                return 2
            }
            let command = words.removeFirst()
            switch command {
            case "meta": return await MetaCommand.run(words, in: environment)
            case "--help", "-h", "help":
                Terminal.write(Self.usage, to: .output)
                return 0
            default:
                Terminal.write(
                    "error: unknown command '\(command)'; see holdfast-bench --help\n", to: .errors)
                return 2
            }
        }
    }
}
