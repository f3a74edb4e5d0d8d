// Telemetry provides metrics and logging. `MetricsRegistry` creates counters, gauges and
// histograms, and renders them for Prometheus. `Logger` writes structured lines. Both are passed in
// rather than global, so that many nodes can run in one process.

import Primitives
import Synchronization

/// The metrics of one node, by name and labels. There is no global registry, because a simulation
/// runs many nodes in one process.
///
/// The same name and labels always return the same metric. A name has one type and one help text.
/// Labels must have low cardinality (a node, a group, a method), and never hold keys or users.
public struct MetricsRegistry: Sendable {
    /// The maximum number of series. Further metrics work, but aren't exposed.
    public static let seriesLimit = 20_000

    private let families: Families

    public init() { self.families = Families() }

    /// Returns a counter. By convention its name ends in `_total`.
    public func counter(
        _ name: String, _ labels: KeyValuePairs<String, String> = [:], help: String
    ) -> Counter {
        guard case .counter(let counter) = self.metric(name, labels, help, { .counter(Counter()) })
        else { Self.typeMismatch(name) }
        return counter
    }

    /// Returns a gauge.
    ///
    /// - Parameter decimals: The number of fixed-point decimals, such as 3 for thousandths.
    public func gauge(
        _ name: String, _ labels: KeyValuePairs<String, String> = [:], decimals: Int = 0,
        help: String
    ) -> Gauge {
        guard
            case .gauge(let gauge) =
                self.metric(name, labels, help, { .gauge(Gauge(decimals: decimals)) })
        else { Self.typeMismatch(name) }
        return gauge
    }

    /// Returns a histogram of durations. By convention its name ends in `_seconds`.
    public func histogram(
        _ name: String, _ labels: KeyValuePairs<String, String> = [:], help: String
    ) -> Histogram {
        guard
            case .histogram(let histogram) =
                self.metric(name, labels, help, { .histogram(Histogram()) })
        else { Self.typeMismatch(name) }
        return histogram
    }

    /// All metrics in the Prometheus text format (version 0.0.4), sorted by name and labels.
    public var exposition: String {
        let families = self.families.byName.withLock { $0 }
        var text = ""
        for (name, family) in families.sorted(by: { $0.key < $1.key }) {
            text += "# HELP \(name) \(Exposition.escaped(family.help, quotes: false))\n"
            text += "# TYPE \(name) \(family.kind)\n"
            for (labels, metric) in family.series.sorted(by: { $0.key < $1.key }) {
                Exposition.write(metric, name: name, labels: labels, into: &text)
            }
        }
        return text
    }

    private func metric(
        _ name: String, _ labels: KeyValuePairs<String, String>, _ help: String,
        _ make: () -> Metric
    ) -> Metric {
        invariant(Exposition.isName(name), "invalid metric name \(name)")
        let rendered = Exposition.labels(labels)
        return self.families.byName.withLock { families in
            if let known = families[name]?.series[rendered] { return known }
            let metric = make()
            let series = families.values.reduce(0) { $0 + $1.series.count }
            guard series < Self.seriesLimit else { return metric }
            families[name, default: MetricFamily(kind: metric.kind, help: help)].series[rendered] =
                metric
            return metric
        }
    }

    private static func typeMismatch(_ name: String) -> Never {
        brokenInvariant("metric \(name) is already registered with a different type")
    }
}

private final class Families: Sendable {
    let byName = Mutex<[String: MetricFamily]>([:])
}

private struct MetricFamily: Sendable {
    let kind: String
    let help: String
    /// The series, keyed by their formatted labels without braces.
    var series: [String: Metric] = [:]
}

enum Metric: Sendable {
    case counter(Counter)
    case gauge(Gauge)
    case histogram(Histogram)

    var kind: String {
        switch self {
        case .counter: "counter"
        case .gauge: "gauge"
        case .histogram: "histogram"
        }
    }
}
