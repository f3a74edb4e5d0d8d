import Catalog
import HTTPSyntax
import Primitives

/// The `response-…` parameters by which a signed URL replaces stored headers
/// (Amazon S3 API Reference, GetObject).
package enum ResponseOverrides {
    private static let headers = [
        "cache-control", "content-disposition", "content-encoding", "content-language",
        "content-type", "expires",
    ].map { (parameter: "response-\($0)", header: $0) }

    /// Returns the headers that a query overrides, with lowercased names.
    ///
    /// - Throws: 400 if a value isn't valid in a header.
    package static func read(_ query: ArraySlice<UInt8>?) throws -> [ObjectHeader] {
        guard let query, !query.isEmpty else { return [] }
        var overrides: [ObjectHeader] = []
        for piece in QueryParameter.split(query) {
            guard let name = PercentCoding.decode(piece.name),
                let known = self.headers.first(where: { $0.parameter.utf8.elementsEqual(name) }),
                !overrides.contains(where: { $0.name == known.header })
            else { continue }
            // A line break in a value would inject headers.
            guard let value = PercentCoding.decodeText(piece.value ?? []),
                value.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7f || $0 == 0x09 })
            else {
                throw Refusal(.invalidArgument, "\(known.parameter) is not a valid header value")
            }
            overrides.append(ObjectHeader(name: known.header, value: value))
        }
        return overrides
    }
}
