import Primitives

/// What a response allows a shared cache to do (RFC 9111 §3 and §4.2.1).
public struct CacheControl: Equatable, Sendable {
    /// Whether the response may be stored. `no-store` and `private` forbid that.
    public private(set) var mayStore = true
    /// How long the response may be reused without validation, or `nil` if it doesn't say.
    public private(set) var lifetime: Duration?
    /// How much longer it may be reused if validation fails with an error (RFC 5861 §4).
    public private(set) var staleIfError = Duration.zero

    /// Larger numbers of seconds count as this one (§1.2.2).
    private static let maxSeconds: Int64 = 1 << 31

    /// Interprets the headers of a response. If they are invalid or contradict each other, the most
    /// restrictive meaning applies.
    ///
    /// - Parameter now: The response's date, from which `expires` counts.
    public init(cacheControl: String?, expires: String?, now: Timestamp) {
        var (maxAge, sharedMaxAge, needsValidation): (Int64?, Int64?, Bool) = (nil, nil, false)
        var staleIfError: Int64?
        for (name, value) in Self.directives(in: cacheControl ?? "") {
            switch name {
            case "no-store", "private": self.mayStore = false
            case "no-cache": needsValidation = true
            case "max-age": maxAge = min(maxAge ?? .max, Self.seconds(value))
            case "s-maxage": sharedMaxAge = min(sharedMaxAge ?? .max, Self.seconds(value))
            case "stale-if-error": staleIfError = min(staleIfError ?? .max, Self.seconds(value))
            case "must-revalidate", "proxy-revalidate": staleIfError = 0
            default: break
            }
        }
        let untilExpiry = expires.map { text in
            HTTPDate.parse(Array(text.utf8)[...]).map { max(0, $0.seconds - now.seconds) } ?? 0
        }
        let seconds = needsValidation || !self.mayStore ? 0 : sharedMaxAge ?? maxAge ?? untilExpiry
        self.lifetime = seconds.map { .seconds($0) }
        if self.mayStore, !needsValidation { self.staleIfError = .seconds(staleIfError ?? 0) }
    }

    /// Returns whether a request's `Cache-Control` asks for a validated response (§5.2.1).
    public static func demandsValidation(_ cacheControl: String) -> Bool {
        self.directives(in: cacheControl).contains {
            $0.name == "no-cache" || ($0.name == "max-age" && self.seconds($0.value) == 0)
        }
    }

    /// Returns `private`, followed by what a response's `Cache-Control` tells browsers.
    public static func forBrowsersOnly(_ cacheControl: String) -> String {
        let all = self.directives(in: cacheControl)
        var text = "private"
        for flag in ["no-store", "no-cache", "must-revalidate", "no-transform", "immutable"]
        where all.contains(where: { $0.name == flag }) {
            text += ", \(flag)"
        }
        let maxAges = all.filter { $0.name == "max-age" }.map { self.seconds($0.value) }
        if let maxAge = maxAges.min() { text += ", max-age=\(maxAge)" }
        return text
    }

    /// Returns the lowercase names and unquoted values of a list of directives.
    private static func directives(in text: String) -> [(name: String, value: [UInt8])] {
        var items: [[UInt8]] = [[]]
        var (isQuoted, isEscaped) = (false, false)
        for byte in text.utf8 {
            switch Unicode.Scalar(byte) {
            case _ where isEscaped: isEscaped = false
            case "\\" where isQuoted: isEscaped = true
            case "\"": isQuoted.toggle()
            case "," where !isQuoted: items.append([])
            case " ", "\t": break
            default: items[items.count - 1].append(byte)
            }
        }
        return items.map { item in
            let name = item.prefix { $0 != UInt8(ascii: "=") }
            let value = item.dropFirst(name.count + 1)
            return (String(repairing: name).lowercased(), Array(value))
        }
    }

    /// Parses a number of seconds. An invalid one is zero.
    private static func seconds(_ digits: [UInt8]) -> Int64 {
        min(self.maxSeconds, Int64(clamping: digits[...].decimal() ?? 0))
    }
}
