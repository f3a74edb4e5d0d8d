import APIDocuments

/// A selection of the members of a `FileDocument`.
///
/// A listing asks about twenty members for each item. So this has a bit for each, since a `Set`
/// would hash the member's name each time.
struct FileFields {
    static let all = FileFields(bits: .max)

    private let bits: UInt128

    private init(bits: UInt128) { self.bits = bits }

    /// Selects the members with these names, and ignores unknown ones.
    init(named names: [String]) {
        let fields = names.compactMap(FileDocument.Field.init(rawValue:))
        self.bits = fields.reduce(0) { $0 | Self.bit(of: $1) }
    }

    /// An upper bound on the number of selected members.
    var maxCount: Int { self.bits.nonzeroBitCount }

    func contains(_ field: FileDocument.Field) -> Bool { self.bits & Self.bit(of: field) != 0 }

    private static func bit(of field: FileDocument.Field) -> UInt128 {
        // An enum without associated values is stored as the position of its case.
        1 << UInt128(unsafeBitCast(field, to: UInt8.self))
    }
}
