import Primitives

/// One range of a `Range` header (RFC 9110 §14.1.2).
public enum ByteRangeSpecifier: Equatable, Sendable {
    /// `a-` or `a-b`, where `b` is inclusive.
    case from(UInt64, through: UInt64?)
    /// `-n`: the last `n` bytes.
    case suffix(UInt64)

    /// Whether an empty representation satisfies this range.
    fileprivate var isSatisfiableWhenEmpty: Bool {
        switch self {
        case .from: false
        case .suffix(let count): count > 0
        }
    }

    /// Returns the selected bytes of a representation of `size` bytes, or `nil` if there are none.
    func resolved(size: UInt64) -> Range<UInt64>? {
        switch self {
        case .from(let first, let last):
            guard first < size else { return nil }
            return first..<min(last ?? .max, size - 1) + 1
        case .suffix(let count):
            guard count > 0, size > 0 else { return nil }
            return size - min(count, size)..<size
        }
    }
}

/// A parsed `Range` header (RFC 9110 §14.2).
public struct RangeRequest: Equatable, Sendable {
    public let specifiers: [ByteRangeSpecifier]

    /// The maximum number of ranges. More indicate an attack or a broken client, and the header is
    /// ignored (RFC 9110 §14.2). Even a range of one byte costs a read.
    public static let maxRanges = 64

    /// The bytes to send for content of a known size.
    public enum Resolution: Equatable, Sendable {
        /// A suffix of an empty representation, which no `Content-Range` can express (RFC 9110
        /// §14.1.2).
        case whole
        case partial(Range<UInt64>)
        /// Two or more non-empty, disjoint ranges. They are in request order, or in ascending order
        /// if any were coalesced.
        case several([Range<UInt64>])
        /// Respond with 416 and `Content-Range: bytes */size`.
        case unsatisfiable
    }

    /// Parses a header value. Returns `nil` if it is malformed or uses another unit, in which case
    /// the header must be ignored.
    public init?(_ value: ArraySlice<UInt8>) {
        let unit = Array("bytes=".utf8)
        guard value.count > unit.count,
            zip(value, unit).allSatisfy({ ByteClass.lowered($0) == $1 })
        else { return nil }
        var specifiers: [ByteRangeSpecifier] = []
        let list = value.dropFirst(unit.count)
        for element in list.split(separator: ByteClass.comma, omittingEmptySubsequences: false) {
            let text = element.trimmingWhitespace()
            if text.isEmpty { continue }
            guard specifiers.count < Self.maxRanges, let specifier = Self.specifier(text) else {
                return nil
            }
            specifiers.append(specifier)
        }
        guard !specifiers.isEmpty else { return nil }
        self.specifiers = specifiers
    }

    private static func specifier(_ text: ArraySlice<UInt8>) -> ByteRangeSpecifier? {
        guard let dash = text.firstIndex(of: UInt8(ascii: "-")) else { return nil }
        let first = text[..<dash]
        let last = text[(dash + 1)...]
        if first.isEmpty { return last.decimal().map { .suffix($0) } }
        guard let start = first.decimal() else { return nil }
        if last.isEmpty { return .from(start, through: nil) }
        guard let end = last.decimal(), start <= end else { return nil }
        return .from(start, through: end)
    }

    /// Returns what to send of a representation of `size` bytes.
    public func resolve(size: UInt64) -> Resolution {
        if size == 0, self.specifiers.contains(where: \.isSatisfiableWhenEmpty) { return .whole }
        let ranges = Self.coalesced(self.specifiers.compactMap { $0.resolved(size: size) })
        guard let first = ranges.first else { return .unsatisfiable }
        return ranges.count == 1 ? .partial(first) : .several(ranges)
    }

    /// The approximate overhead of one more part. Smaller gaps are cheaper to send than to skip.
    public static let minGapBytes: UInt64 = 80

    /// Coalesces ranges that overlap or nearly touch (RFC 9110 §15.3.7.2), so that no byte is sent
    /// twice.
    private static func coalesced(_ ranges: [Range<UInt64>]) -> [Range<UInt64>] {
        var joined: [Range<UInt64>] = []
        for range in ranges.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            if let last = joined.last, range.lowerBound < last.upperBound + Self.minGapBytes {
                let end = max(last.upperBound, range.upperBound)
                joined[joined.count - 1] = last.lowerBound..<end
            } else {
                joined.append(range)
            }
        }
        // If nothing was coalesced, keep the order of the request (RFC 9110 §15.3.7.2).
        return joined.count == ranges.count ? ranges : joined
    }
}

/// The value of a `Content-Range` header (RFC 9110 §14.4).
public enum ContentRange: Equatable, Sendable, CustomStringConvertible {
    /// A non-empty range of a representation of `size` bytes, where `nil` means unknown.
    case bytes(Range<UInt64>, size: UInt64?)
    /// No requested range overlaps the representation of `size` bytes.
    case unsatisfied(size: UInt64)

    public var description: String {
        switch self {
        case .bytes(let range, let size):
            "bytes \(range.lowerBound)-\(range.upperBound - 1)/\(size.map(String.init) ?? "*")"
        case .unsatisfied(let size): "bytes */\(size)"
        }
    }

    /// Parses a header value. Returns `nil` if it is malformed or the range exceeds the size.
    public init?(_ value: ArraySlice<UInt8>) {
        let unit = Array("bytes ".utf8)
        guard value.starts(with: unit) else { return nil }
        let text = value.dropFirst(unit.count)
        guard let slash = text.firstIndex(of: ByteClass.slash) else { return nil }
        let sizeText = text[(slash + 1)...]
        let isOpen = sizeText.elementsEqual("*".utf8)
        let size = sizeText.decimal()
        guard isOpen || size != nil else { return nil }
        if text[..<slash].elementsEqual("*".utf8) {
            guard let size else { return nil }
            self = .unsatisfied(size: size)
            return
        }
        guard let dash = text[..<slash].firstIndex(of: UInt8(ascii: "-")),
            let first = text[..<dash].decimal(), let last = text[(dash + 1)..<slash].decimal(),
            first <= last, last < size ?? .max
        else { return nil }
        self = .bytes(first..<last + 1, size: size)
    }
}

extension ArraySlice<UInt8> {
    /// Parses the bytes as a decimal number, saturating at `UInt64.max`. Returns `nil` if they are
    /// empty or contain a non-digit.
    func decimal() -> UInt64? {
        guard !self.isEmpty else { return nil }
        var number: UInt64 = 0
        for byte in self {
            let digit = ByteClass.digit(byte)
            guard digit <= 9 else { return nil }
            let (scaled, overflows) = number.multipliedReportingOverflow(by: 10)
            let (sum, overflowsToo) = scaled.addingReportingOverflow(UInt64(digit))
            number = overflows || overflowsToo ? .max : sum
        }
        return number
    }

    /// Returns the bytes without leading and trailing spaces and tabs.
    func trimmingWhitespace() -> ArraySlice<UInt8> {
        self.trimming(while: ByteClass.isWhitespace)
    }
}
