// holdfast-bench generates load on the metadata groups of a running cluster, bypassing edges and
// stores. Start with `HoldfastBench`, which joins the cluster as a peer without roles and runs one
// `MetaWorkload`. ops/bench/README.md explains how to run it.

import ClusterClient
import IORuntime
import Node
import Primitives
import Settings

@main
enum HoldfastBench {
    private static let usage = """
        usage: OP=put|range|mix [CLIENTS=32] [COUNT=10000] [SECS=10] [VALUE=256] [KEYS=10000] \\
               holdfast-bench --identity DIR --authority DIR [--buckets N]

          --identity DIR   the identity directory of any node; only its node.conf is read
          --authority DIR  the cluster's certificate authority (ca.pem, ca.key)
          --buckets N      the number of buckets to spread the keys over (default 1)

        put stores unencrypted inline objects of VALUE bytes, with one catalog command each. range
        reads them back linearizably, and mix alternates between the two. Each of CLIENTS has one
        operation in flight. The run ends after COUNT operations or SECS seconds. Missing keys are
        stored before the measurement starts.

        Prints JSON. Exits with 0 on success, 1 if the workload failed, and 2 for a usage error.

        """

    static func main() {
        // Use a single loop, so that no hop between loops is included in the latencies.
        RealEnvironment.run(loopCount: 1) { environment in
            do {
                let report = try await Self.run(in: environment)
                Terminal.write(report.json + "\n", to: .output)
                return report.passed ? 0 : 1
            } catch OptionError.helpRequested {
                Terminal.write(Self.usage, to: .output)
                return 0
            } catch let error as OptionError {
                Terminal.write("error: \(error); see holdfast-bench --help\n", to: .errors)
                return 2
            } catch {
                Terminal.write("error: \(error)\n", to: .errors)
                return 1
            }
        }
    }

    private static func run(in environment: RealEnvironment) async throws -> BenchReport {
        let options = try OptionParser(values: ["identity", "authority", "buckets"])
            .parse(ProgramEnvironment.arguments)
        let workload = try Self.workload(options, ProgramEnvironment.variables)
        guard let directory = options.value("identity"), let authority = options.value("authority")
        else { throw OptionError.missingOperand("--identity or --authority") }
        let identity = try await environment.blocking(.disk) { () throws(OperatorError) in
            try OperatorIdentity(
                identityDirectory: directory, authorityDirectory: authority,
                now: environment.wallClock, environment.files)
        }
        let cluster = try ClusterOperator(identity, in: environment).cluster
        try await cluster.start()
        return try await workload.run(by: cluster, in: environment)
    }

    private static func workload(
        _ options: ParsedOptions, _ variables: [String: String]
    ) throws -> MetaWorkload {
        func number(_ name: String, _ fallback: Int, _ range: ClosedRange<Int>) throws -> Int {
            guard let text = variables[name] else { return fallback }
            guard let value = Int(text), range.contains(value) else {
                throw OptionError.unexpectedOperand("\(name)=\(text)")
            }
            return value
        }
        guard let kind = MetaWorkload.Kind(rawValue: variables["OP"] ?? "") else {
            throw OptionError.missingOperand("OP=put|range|mix in the environment")
        }
        let buckets = options.value("buckets").map { Int($0) ?? 0 } ?? 1
        guard MetaWorkload.bucketCounts.contains(buckets) else {
            throw OptionError.unexpectedOperand("--buckets \(buckets)")
        }
        return MetaWorkload(
            kind: kind, clients: try number("CLIENTS", 32, MetaWorkload.clientCounts),
            count: try number("COUNT", 10_000, 1...Int.max),
            span: .seconds(try number("SECS", 10, 1...86_400)),
            valueBytes: try number("VALUE", 256, MetaWorkload.valueSizesBytes),
            keys: try number("KEYS", 10_000, MetaWorkload.keyCounts), buckets: buckets)
    }
}

/// Why a workload could not run.
struct BenchError: Error, CustomStringConvertible { let description: String }
