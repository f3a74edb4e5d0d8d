// holdfast-bench generates load on the metadata groups of a running cluster, bypassing edges and
// stores. Start with `HoldfastBench`, which joins the cluster as a peer without roles and runs one
// `MetaWorkload` or `UserLoader`. ops/bench/README.md explains how to run it.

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
               OP=users LIST=FILE PASSWORD=TEXT [CLIENTS=256] [SECS=2700] \\
               holdfast-bench --identity DIR --authority DIR

          --identity DIR   the identity directory of any node; only its node.conf is read
          --authority DIR  the cluster's certificate authority (ca.pem, ca.key)
          --buckets N      the number of buckets to spread the keys over (default 1)

        put stores unencrypted inline objects of VALUE bytes, with one catalog command each. range
        reads them back linearizably, and mix alternates between the two. Each of CLIENTS has one
        operation in flight. The run ends after COUNT operations or SECS seconds. Missing keys are
        stored before the measurement starts.

        users creates a user with a drive for each line of FILE, which has a user name, and
        optionally a space and a display name. All get PASSWORD, with a hash that is cheap to check
        and to crack. If SECS seconds end the run, its count says how many lines are done.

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
        let variables = ProgramEnvironment.variables
        guard variables["OP"] == "users" else {
            let workload = try Self.workload(options, variables)
            let cluster = try await Self.join(options, in: environment)
            return try await workload.run(by: cluster, in: environment)
        }
        guard let path = variables["LIST"], let password = variables["PASSWORD"] else {
            throw OptionError.missingOperand("LIST or PASSWORD in the environment")
        }
        let clients = try Self.number("CLIENTS", 256, MetaWorkload.clientCounts)
        let seconds = try Self.number("SECS", 2_700, 1...86_400)
        let list = try await environment.blocking(.disk) { () throws(FileError) in
            try environment.files.contents(of: path, limit: UserLoader.maxListBytes)
        }
        let cluster = try await Self.join(options, in: environment)
        let loader = try UserLoader(
            list: list, password: password, cluster: cluster, environment: environment)
        return try await loader.run(clients: clients, span: .seconds(seconds))
    }

    private static func join(
        _ options: ParsedOptions, in environment: RealEnvironment
    ) async throws -> ClusterClient {
        guard let directory = options.value("identity"), let authority = options.value("authority")
        else { throw OptionError.missingOperand("--identity or --authority") }
        let identity = try await environment.blocking(.disk) {
            try OperatorIdentity(
                identityDirectory: directory, authorityDirectory: authority,
                now: environment.wallClock, environment.files)
        }
        let cluster = try ClusterOperator(identity, in: environment).cluster
        try await cluster.start()
        return cluster
    }

    /// Returns the number in an environment variable, or `fallback` if that isn't set.
    private static func number(
        _ name: String, _ fallback: Int, _ range: ClosedRange<Int>
    ) throws -> Int {
        guard let text = ProgramEnvironment.variables[name] else { return fallback }
        guard let value = Int(text), range.contains(value) else {
            throw OptionError.unexpectedOperand("\(name)=\(text)")
        }
        return value
    }

    private static func workload(
        _ options: ParsedOptions, _ variables: [String: String]
    ) throws -> MetaWorkload {
        guard let kind = MetaWorkload.Kind(rawValue: variables["OP"] ?? "") else {
            throw OptionError.missingOperand("OP=put|range|mix|users in the environment")
        }
        let buckets = options.value("buckets").map { Int($0) ?? 0 } ?? 1
        guard MetaWorkload.bucketCounts.contains(buckets) else {
            throw OptionError.unexpectedOperand("--buckets \(buckets)")
        }
        return MetaWorkload(
            kind: kind, clients: try Self.number("CLIENTS", 32, MetaWorkload.clientCounts),
            count: try Self.number("COUNT", 10_000, 1...Int.max),
            span: .seconds(try Self.number("SECS", 10, 1...86_400)),
            valueBytes: try Self.number("VALUE", 256, MetaWorkload.valueSizesBytes),
            keys: try Self.number("KEYS", 10_000, MetaWorkload.keyCounts), buckets: buckets)
    }
}

/// Why a workload could not run.
struct BenchError: Error, CustomStringConvertible { let description: String }
