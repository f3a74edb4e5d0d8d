import Primitives

/// A release of Holdfast, which clients and cache nodes name in their requests.
///
/// They are upgraded apart from the cluster, so only the request can tell whether it is served.
public struct Release: Sendable, Comparable, CustomStringConvertible {
    public static let current = Release([0, 4, 0])
    /// The oldest release whose clients and cache nodes are served.
    public static let oldestClient = Release([0, 3, 0])
    /// The release of a sender that names none.
    private static let unnamed = Release([0, 3, 0])

    public static let clientHeader = "Holdfast-Release"
    public static let cacheNodeHeader = "Holdfast-Cache-Release"

    private let numbers: [UInt16]

    private init(_ numbers: [UInt16]) { self.numbers = numbers }

    /// Parses a header's value, without a suffix such as `-rc1`. Returns `nil` if it is invalid.
    public init?(header: ArraySlice<UInt8>?) {
        guard let header else {
            self = .unnamed
            return
        }
        let parts = header.prefix(32).prefix { $0 != UInt8(ascii: "-") }
            .split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        self.numbers = parts.compactMap { UInt16(String(repairing: $0)) }
        guard parts.count == 3, self.numbers.count == 3 else { return nil }
    }

    public var description: String { self.numbers.map { String($0) }.joined(separator: ".") }

    public static func < (a: Self, b: Self) -> Bool {
        a.numbers.lexicographicallyPrecedes(b.numbers)
    }
}
