import Foundation
import Primitives
import RequestSamples
import TestSupport
import Testing

/// No request costs more because the cluster is large. See `ops/design/global-index.md`.
///
/// The same requests run in a small cluster and in a large one. A request is charged with all
/// that the cluster does until it is quiet again, such as deliveries and woken listeners.
@Suite struct RequestCostTests {
    /// The requests that may cost more in a large cluster, and why.
    private static let exceptions: [String: String] = [
        "GET /status/cluster": "an operator's report on every group",
        "GET /v1/cluster/packages": "an operator's report on every group",
        "GET /v1/links": "an administrator's report on all users",
        "GET /v1/scanning/findings": "an administrator's report on all drives",
        "POST /v1/scanning/rescan": "an administrator's order to scan all drives again",
        "GET /v1/me/notifications": Self.wholeInbox,
        "GET /ocs/v2.php/apps/notifications/api/v2/notifications": Self.wholeInbox,
    ]
    private static let wholeInbox = "its one page is the inbox, which has at most 100 entries"

    /// The routes that refuse every request, because the feature doesn't exist.
    static let alwaysRefused = ["GetBucketReplication", "GetBucketWebsite", "POST push"]

    /// The further queries or commands of one kind that are no growth. The caller's drives may be
    /// in more groups, and a cache may expire in another request. Real growth is larger: the large
    /// cluster has 8 more groups, 12 more listening users, and 48 more of everything else.
    private static let spareCount = 4
    private static let spareRows = 24

    @Test(.ci) func `no request costs more in a large cluster`() throws {
        // With 11 bystanders, even the small cluster has a full page of suggestions.
        let small = try CostRun.run(groups: 2, bystanders: 11)
        let large = try CostRun.run(groups: 10, bystanders: 59)
        expectEqual(small.measurements.map(\.source), large.measurements.map(\.source))

        let rowsPerCall = small.rowsPerCall
        var needed: Set<String> = []
        for (small, large) in zip(small.measurements, large.measurements) {
            let growth = Self.growth(from: small.cost, to: large.cost, rowsPerCall: rowsPerCall)
            guard !growth.isEmpty else { continue }
            needed.insert(large.name)
            guard Self.exceptions[large.name] == nil else { continue }
            Issue.record("\(large.name) (\(large.source)) grows: \(growth.joined(separator: "; "))")
        }
        expectEqual(Set(Self.exceptions.keys).subtracting(needed), [], "needless exceptions")

        let missing =
            APISamples.routes(missingIn: large.successes, options: large.davOptions)
            + (try Self.routesInSource(missingIn: large.successes))
        expectEqual(
            Set(missing).symmetricDifference(Self.alwaysRefused).sorted(), [],
            "a route needs a request that succeeds, in Tests/Fuzzing/requests or CostSamples")
    }

    /// The fuzzer fails without them, but it runs only in the full tier.
    @Test func `the fuzzer has a sample for every route of the files API`() throws {
        let requests = try APISamples.files.flatMap { file in
            let text = try Checkout.text("Tests/Fuzzing/requests/\(file).txt")
            return APISamples.lines(in: Array(text.utf8), of: file).compactMap {
                SampleRequest($0.request(with: APISamples.constants))
            }
        }
        // That route's sample takes its whole path from a response.
        expectEqual(APISamples.filesRoutes(missingIn: requests), ["PUT /api/parts/{}/{}"])
    }

    /// Describes each kind of work of which there is more, such as `BucketsQuery 2 with 30 rows →
    /// 10 with 190 rows`.
    ///
    /// - Parameter rowsPerCall: The rows that a spare query or command of each kind may take.
    static func growth(
        from small: CostMeter.Cost, to large: CostMeter.Cost, rowsPerCall: [String: Int]
    ) -> [String] {
        large.sorted { $0.key < $1.key }.compactMap { kind, after in
            let before = small[kind] ?? CostMeter.Amount()
            let further = max(0, after.count - before.count)
            let maxRows = before.rows + Self.spareRows + further * (rowsPerCall[kind] ?? 0)
            let hasGrown = further > Self.spareCount || after.rows > maxRows
            return hasGrown ? "\(kind) \(before) → \(after)" : nil
        }
    }

    /// Returns the routes that no request reaches, of the APIs that have no route table.
    ///
    /// They route by comparing methods, paths and parameters with literals. So each such literal
    /// must occur in a request, and those of a pattern like `case ("GET", "shares", 1)` in one.
    private static func routesInSource(missingIn requests: [SampleRequest]) throws -> [String] {
        let texts = requests.map {
            "\($0.method) "
                + String(decoding: $0.path + [UInt8(ascii: "?")] + $0.query, as: UTF8.self)
        }
        let markers = ["prefix = ", "prefixes = ", "path = ", "paths = ", "head.path", ".names("]
        var routes: [[String]] = []
        for module in ["NextcloudAPI", "SignedURLs", "WebUI"] {
            let folder = "Sources/Edge/\(module)"
            for file in try FileManager.default.subpathsOfDirectory(
                atPath: "\(Checkout.root)/\(folder)") where file.hasSuffix(".swift")
            {
                for line in try Checkout.text("\(folder)/\(file)").splitBytes(separator: "\n") {
                    let line = String(line)
                    if line.containsBytes("  case (") {
                        let patterns = line.components(separatedBy: "):")[0]
                        routes += patterns.components(separatedBy: "), (").map(Self.literals)
                    } else if markers.contains(where: { line.containsBytes($0) }) {
                        let beforeHeaders = line.components(separatedBy: "headers")[0]
                        routes += Self.literals(in: beforeHeaders).map { [$0] }
                    }
                }
            }
        }
        expectTrue(routes.count > 60, "the routes could not be read")
        return routes.filter { words in
            !texts.contains { text in words.allSatisfy { text.containsBytes($0) } }
        }.map { $0.joined(separator: " ") }
    }

    /// Returns the string literals in a line that could be part of a request's first line.
    private static func literals(in line: String) -> [String] {
        line.components(separatedBy: "\"").enumerated().filter { index, text in
            index % 2 == 1 && !text.isEmpty && !text.contains { " \\#".contains($0) }
        }.map(\.element)
    }
}
