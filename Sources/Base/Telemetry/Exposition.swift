import Primitives

/// The Prometheus text format, version 0.0.4. See
/// https://prometheus.io/docs/instrumenting/exposition_formats/.
enum Exposition {
    /// The upper bounds of the exposed buckets, as powers of two in microseconds: 64 µs to 67 s.
    static let bucketExponents = 6...26

    static func write(
        _ metric: Metric, name: String, labels: String, into text: inout String
    ) {
        let braced = labels.isEmpty ? "" : "{\(labels)}"
        switch metric {
        case .counter(let counter): text += "\(name)\(braced) \(counter.value)\n"
        case .gauge(let gauge):
            text += "\(name)\(braced) \(Self.number(gauge.value, decimals: gauge.decimals))\n"
        case .histogram(let histogram):
            let snapshot = histogram.snapshot
            let before = labels.isEmpty ? "" : labels + ","
            for exponent in Self.bucketExponents {
                // Durations are rounded down, so "below" equals "at most" unless one hits the bound
                // to the nanosecond.
                let bound = Self.seconds(1 << UInt64(exponent))
                let count = snapshot.count(belowPowerOfTwo: exponent)
                text += "\(name)_bucket{\(before)le=\"\(bound)\"} \(count)\n"
            }
            text += "\(name)_bucket{\(before)le=\"+Inf\"} \(snapshot.count)\n"
            text += "\(name)_sum\(braced) \(Self.seconds(snapshot.sumMicroseconds))\n"
            text += "\(name)_count\(braced) \(snapshot.count)\n"
        }
    }

    /// Formats a fixed-point number with the given number of decimals.
    static func number(_ value: Int64, decimals: Int) -> String {
        guard decimals > 0 else { return "\(value)" }
        let padded = String(value.magnitude, width: decimals + 1)
        return (value < 0 ? "-" : "") + padded.dropLast(decimals) + "." + padded.suffix(decimals)
    }

    /// Formats labels as `a="x",b="y"`, sorted by name and with escaped values.
    static func labels(_ labels: KeyValuePairs<String, String>) -> String {
        let sorted = labels.sorted { $0.key < $1.key }
        for (earlier, later) in zip(sorted, sorted.dropFirst()) {
            invariant(earlier.key != later.key, "duplicate label \(later.key)")
        }
        return sorted.map { label, value in
            invariant(
                Self.isName(label) && !label.contains(":"), "invalid label name \(label)")
            return "\(label)=\"\(Self.escaped(value, quotes: true))\""
        }.joined(separator: ",")
    }

    /// Returns whether the name matches `[a-zA-Z_:][a-zA-Z0-9_:]*`.
    static func isName(_ name: String) -> Bool {
        for (position, byte) in name.utf8.enumerated() {
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "_"), UInt8(ascii: ":"):
                continue
            case UInt8(ascii: "0")...UInt8(ascii: "9") where position > 0: continue
            default: return false
            }
        }
        return !name.isEmpty
    }

    static func escaped(_ text: String, quotes: Bool) -> String {
        var result = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\\": result += "\\\\"
            case "\n": result += "\\n"
            case "\"" where quotes: result += "\\\""
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result
    }

    /// Formats microseconds as decimal seconds without using floating point.
    private static func seconds(_ microseconds: UInt64) -> String {
        let fraction = microseconds % 1_000_000
        guard fraction > 0 else { return "\(microseconds / 1_000_000)" }
        var digits = String(fraction, width: 6)
        while digits.hasSuffix("0") { digits.removeLast() }
        return "\(microseconds / 1_000_000).\(digits)"
    }
}
