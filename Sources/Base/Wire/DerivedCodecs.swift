import Primitives

/// Derives a `WireMessage`'s codec. A struct that declares no initializer is also `@Memberwise`.
///
/// A struct is encoded as a byte that counts its fields, and then the fields in order. Trailing
/// fields that have their default values are left out. So a type can gain a last field with a
/// default, and an older release still reads every value that doesn't use it. **Default values are
/// part of the format.** A struct whose only field is `rawValue` has no count. Dictionaries are
/// sorted by key, and a decoder accepts only one encoding of each value.
///
/// An enum is its case's `@Tag` or raw value, followed by any associated values, as for a struct.
///
/// A field is a `WireMessage`, a fixed-width integer, an `Int` below 2³² that isn't negative, a
/// `Bool`, a `String`, or an optional, array or dictionary of these. If the type has a property
/// `isWellFormed`, decoding fails unless it is true.
@attached(member, names: named(init), named(encode(into:)), named(measure(into:)))
public macro Wire() = #externalMacro(module: "Macros", type: "DerivingMacro")

/// Bounds what is decoded, by a maximum or a closed range.
///
/// Each `String` (in UTF-8 bytes), `Int`, array and dictionary of a property or a case needs one
/// limit, in the order in which they are written. A fixed-width integer property may have one.
@attached(peer)
public macro Limit(_ limits: Any...) = #externalMacro(module: "Macros", type: "MarkerMacro")

/// Sets the byte that identifies a case.
@attached(peer)
public macro Tag(_ tag: UInt8) = #externalMacro(module: "Macros", type: "MarkerMacro")

/// What derived decoders call.
extension ByteReader {
    /// - Throws: `FormatError.unknownVersion` if the value has too few fields, or unknown ones.
    @inlinable
    public mutating func readFieldCount(_ min: UInt8, to max: UInt8) throws(FormatError) -> UInt8 {
        let count = try self.read(UInt8.self)
        guard min <= count, count <= max else { throw .unknownVersion(Int(count)) }
        return count
    }

    @inlinable
    public mutating func readCount(field: String, limit: Int) throws(FormatError) -> Int {
        try self.readCount(field: field, limit: 0...limit)
    }

    @inlinable
    public mutating func readCount(
        field: String, limit: ClosedRange<Int>
    ) throws(FormatError) -> Int {
        let count = Int(try self.read(UInt32.self))
        try self.check(count, field: field, limit: limit)
        return count
    }

    @inlinable
    public func check<Number: FixedWidthInteger>(
        _ value: Number, field: String, limit: Number
    ) throws(FormatError) {
        try self.check(value, field: field, limit: 0...limit)
    }

    @inlinable
    public func check<Number: FixedWidthInteger>(
        _ value: Number, field: String, limit: ClosedRange<Number>
    ) throws(FormatError) {
        guard value >= limit.lowerBound else { throw .invalid(field: field, offset: self.offset) }
        guard value <= limit.upperBound else {
            throw .tooLarge(
                field: field, size: Int(clamping: value), limit: Int(clamping: limit.upperBound))
        }
    }

    public mutating func readUTF8(_ count: Int, field: String) throws(FormatError) -> String {
        guard let text = String(validatingBytes: try self.readRaw(count)) else {
            throw .invalid(field: field, offset: self.offset - count)
        }
        return text
    }
}
