import Primitives
import RequestSamples
import TestSupport
import Testing

/// No request costs more because a folder, the trash or a selection is large, unless it also
/// returns or changes more. See `ops/design/drive.md`.
///
/// The same requests go to a `GrownDrive` of one size and of ten times that size.
@Suite struct RequestGrowthTests {
    /// The requests that may grow faster, as their samples write them, and why. A route is named as
    /// in its table if no request for it succeeds here.
    private static let exceptions: [String: String] = [
        "GET /v1/files/$dir/rewind?to=$now&limit=1": Self.wholeHistory,
        "GET /v1/files/$dir/rewind/activity": Self.wholeHistory,
        "POST /v1/files/$dir/rewind": Self.wholeHistory,
        "GET /v1/audit?about=account": "it filters the drive's log, which has no index by kind",
        "GET /v1/files/$restored/activity": "the drive's log has no index by item",
        "GET /v1/search?q=a&content=true": "it tests each file's filter, as search.md explains",
        "POST /v1/scanning/rescan": Self.noScanner,
        "POST /v1/scanning/findings/{}/release": Self.noScanner,
    ]
    private static let wholeHistory = "the past is derived from a folder's items and their history"
    private static let noScanner = "it needs a virus scanner, which would read every file"

    /// Even the small drive fills the pages that `CostRun` asks for.
    private static let smallSize = 12
    /// How much faster than the answer or the changes a cost may grow. Costs and answers both have
    /// a fixed part, so a linear cost can be somewhat ahead. A quadratic one is ten times ahead.
    private static let margin = 2.0
    /// An answer's growth is compared with at most this much of the small one. A link's page has 12
    /// KB of icons, beside which its list would seem to grow far less than its rows.
    private static let maxBaseBytes = 8 << 10

    @Test(.ci) func `no request's cost grows faster than its answer or its changes`() throws {
        let small = try CostRun.run(groups: 2, bystanders: 0, items: Self.smallSize)
        let large = try CostRun.run(groups: 2, bystanders: 0, items: 10 * Self.smallSize)
        // A run that has ended early has recorded why. Its requests so far are still compared.
        expectEqual(small.measurements.count, large.measurements.count)

        var offenders: [(name: String, report: String)] = []
        let rowsPerCall = small.rowsPerCall
        for (small, large) in zip(small.measurements, large.measurements) {
            guard let excess = Self.excess(from: small, to: large, rowsPerCall) else { continue }
            let report = "\(large.target.prefix(120)) (\(large.source))\n\(excess)"
            offenders.append((large.target, report))
        }
        for route in APISamples.routes(missingIn: large.successes, options: large.davOptions)
        where !RequestCostTests.alwaysRefused.contains(route) {
            offenders.append((route, "\(route): no request for it has succeeded"))
        }
        let needless = Set(Self.exceptions.keys).subtracting(offenders.map(\.name)).sorted()
        let reports: [String] =
            offenders.filter { Self.exceptions[$0.name] == nil }.map(\.report)
            + needless.map { "\($0): its exception is no longer needed" }
        guard !reports.isEmpty else { return }
        let title = "From \(Self.smallSize) items to \(10 * Self.smallSize):"
        Issue.record("\(([title] + reports).joined(separator: "\n"))")
    }

    /// Describes a request's growth in indented lines, or returns `nil` if it is justified.
    ///
    /// For example, a listing whose answer is 6 times as long may read 11 times the rows. If a
    /// request returns and changes the same, it may only differ as in `RequestCostTests`.
    private static func excess(
        from small: CostRun.Measurement, to large: CostRun.Measurement, _ rowsPerCall: [String: Int]
    ) -> String? {
        // Background work isn't awaited, so it falls on different requests in the two runs.
        // An edge reports the files that it has indexed in the name of their owner.
        func isOwn(_ kind: String) -> Bool {
            !kind.hasSuffix(CostMeter.background) && kind != "ReportWork"
        }
        let (before, after) = (
            small.cost.filter { isOwn($0.key) }, large.cost.filter { isOwn($0.key) }
        )
        let kinds = RequestCostTests.growth(from: before, to: after, rowsPerCall: rowsPerCall)
        guard !kinds.isEmpty else { return nil }

        let answer = (small.answerBytes, large.answerBytes)
        let changed = (small.changedItems, large.changedItems)
        let calls = (Self.sum(\.count, of: before), Self.sum(\.count, of: after))
        let rows = (Self.sum(\.rows, of: before), Self.sum(\.rows, of: after))
        let base = min(answer.0, Self.maxBaseBytes)
        let longer = Self.factor((base, base + answer.1 - answer.0))
        let justified = max(1, longer, Self.factor(changed))
        let allowed = 1 + Self.margin * (justified - 1)
        guard max(Self.factor(calls), Self.factor(rows)) > allowed else { return nil }
        let totals = [
            ("bytes of answer", answer), ("changed items", changed), ("rows", rows),
            ("queries and commands", calls),
        ].map { name, counts in "\(name) \(counts.0) → \(counts.1)" }
        return ([totals.joined(separator: ", ")] + kinds).map { "    " + $0 }
            .joined(separator: "\n")
    }

    private static func sum(_ part: KeyPath<CostMeter.Amount, Int>, of cost: CostMeter.Cost) -> Int
    {
        cost.values.reduce(0) { $0 + $1[keyPath: part] }
    }

    private static func factor(_ counts: (small: Int, large: Int)) -> Double {
        Double(counts.large) / Double(max(1, counts.small))
    }
}
