/// A query parameter, not decoded.
public struct QueryParameter: Equatable, Sendable {
    public let name: ArraySlice<UInt8>
    /// The value, or `nil` if there is no equals sign, as in `?delete`.
    public let value: ArraySlice<UInt8>?

    /// Splits a query into its parameters, in order, omitting empty ones.
    public static func split(_ query: ArraySlice<UInt8>) -> [QueryParameter] {
        query.split(separator: UInt8(ascii: "&")).map { piece in
            guard let equals = piece.firstIndex(of: UInt8(ascii: "=")) else {
                return QueryParameter(name: piece, value: nil)
            }
            return QueryParameter(name: piece[..<equals], value: piece[(equals + 1)...])
        }
    }
}
