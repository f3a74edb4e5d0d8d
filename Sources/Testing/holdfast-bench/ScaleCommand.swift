import IORuntime
import Node
import Primitives
import Settings

/// `holdfast-bench scale`: joins a cluster as a peer without roles, fills a small and a large
/// bucket, and compares their latencies.
enum ScaleCommand {
    private static let usage = """
        usage: holdfast-bench scale --identity DIR --authority DIR [OPTIONS]

          --identity DIR     the identity directory of any node; only its node.conf is read
          --authority DIR    the cluster's certificate authority (ca.pem, ca.key)
          --small N          objects in the small bucket (default 10000)
          --large N          objects in the large bucket (default 2000000)
          --rounds N         rounds of 400 gets, 200 puts and 40 listings per bucket (default 10)
          --clients N        concurrent clients (default 1)
          --within PERCENT   how much slower the large bucket's medians may be (default 20)

        Objects are small and inline, with keys in random order. Puts overwrite objects, and a
        listing returns 1,000 keys from a random position. Buckets that an earlier run filled are
        reused. Prints a table, and exits with 1 if a median is too high or a request failed.

        """

    static func run(_ words: [String], in environment: RealEnvironment) async -> Int32 {
        let parser = OptionParser(values: [
            "identity", "authority", "small", "large", "rounds", "clients", "within",
        ])
        let options: ParsedOptions
        do throws(OptionError) { options = try parser.parse(words) } catch {
            if case .helpRequested = error {
                Terminal.write(Self.usage, to: .output)
                return 0
            }
            return Self.usageError("\(error)")
        }
        guard let identity = options.value("identity"), let authority = options.value("authority")
        else { return Self.usageError("--identity and --authority are required") }
        let workload: ScaleWorkload
        let percent: Int
        do throws(SettingsError) {
            let sources = SettingSources(options: options)
            let counts = ScaleWorkload.objectCounts
            workload = ScaleWorkload(
                small: try sources.number("small", in: counts) ?? 10_000,
                large: try sources.number("large", in: counts) ?? 2_000_000,
                rounds: try sources.number("rounds", in: ScaleWorkload.roundCounts) ?? 10,
                clients: try sources.number("clients", in: ScaleWorkload.clientCounts) ?? 1,
                report: { Terminal.write($0 + "\n", to: .errors) })
            percent = try sources.number("within", in: 0...1_000) ?? 20
        } catch { return Self.usageError("\(error)") }
        do throws(BenchError) {
            let cluster = try await ClusterOperator.joined(
                identityDirectory: identity, authorityDirectory: authority, in: environment)
            let report = try await workload.run(by: cluster, in: environment)
            Terminal.write(report.lines.joined(separator: "\n") + "\n", to: .output)
            return report.passes(withinPercent: percent) ? 0 : 1
        } catch {
            Terminal.write("error: \(error)\n", to: .errors)
            return 1
        }
    }

    private static func usageError(_ reason: String) -> Int32 {
        Terminal.write("error: \(reason); see holdfast-bench scale --help\n", to: .errors)
        return 2
    }
}
