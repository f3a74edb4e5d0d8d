import Primitives

/// The offsets of one header's name and value within its head.
struct HeaderLine: Equatable, Sendable {
    var nameStart: UInt16
    var nameCount: UInt16
    var valueStart: UInt16
    var valueCount: UInt16

    var name: Range<Int> {
        Int(self.nameStart)..<Int(self.nameStart) + Int(self.nameCount)
    }
    var value: Range<Int> {
        Int(self.valueStart)..<Int(self.valueStart) + Int(self.valueCount)
    }
}

/// The headers or trailers of a received message, in order. Names are in lower case, and values are
/// as sent, without surrounding whitespace. Any number of headers takes two allocations.
public struct Headers: Sendable {
    /// The whole head, including the start line, with names in lower case.
    let bytes: [UInt8]
    let lines: [HeaderLine]

    public static let none = Headers(bytes: [], lines: [])

    public var count: Int { self.lines.count }

    public func name(at index: Int) -> ArraySlice<UInt8> { self.bytes[self.lines[index].name] }
    public func value(at index: Int) -> ArraySlice<UInt8> { self.bytes[self.lines[index].value] }

    /// Returns the value of the first header called `name`, which must be in lower case.
    public func first(_ name: StaticString) -> ArraySlice<UInt8>? {
        for line in self.lines where self.isNamed(line, name) { return self.bytes[line.value] }
        return nil
    }

    /// Returns the value of the first header with a dynamic name, compared case-insensitively.
    public func first(named name: String) -> ArraySlice<UInt8>? {
        for line in self.lines where self.isNamed(line, name) { return self.bytes[line.value] }
        return nil
    }

    /// Returns the values of all headers called `name`, in order.
    public func all(_ name: StaticString) -> [ArraySlice<UInt8>] {
        var values: [ArraySlice<UInt8>] = []
        for line in self.lines where self.isNamed(line, name) {
            values.append(self.bytes[line.value])
        }
        return values
    }

    /// Returns the value as a string. Repeated headers are joined with commas, so that a caller
    /// expecting one value rejects them instead of overlooking one. Invalid UTF-8 is replaced;
    /// compare bytes if that matters.
    public func text(_ name: StaticString) -> String? {
        self.combinedSlice(name).map { String(repairing: $0) }
    }

    /// Returns the values of a list-based header as one list (RFC 9110 §5.3), or `nil` if it is
    /// absent.
    public func joined(_ name: StaticString) -> [UInt8]? {
        let values = self.all(name)
        return values.isEmpty ? nil : Array(values.joined(separator: ", ".utf8))
    }

    /// Returns the values joined by commas without spaces, as in Amazon S3 signatures, or `nil` if
    /// the header is absent.
    public func combined(_ name: StaticString) -> [UInt8]? {
        self.combinedSlice(name).map { Array($0) }
    }

    /// Returns what `combined` does, without a copy unless the header is repeated.
    public func combinedSlice(_ name: StaticString) -> ArraySlice<UInt8>? {
        var combined: ArraySlice<UInt8>?
        for line in self.lines where self.isNamed(line, name) {
            combined?.append(ByteClass.comma)
            combined?.append(contentsOf: self.bytes[line.value])
            if combined == nil { combined = self.bytes[line.value] }
        }
        return combined
    }

    /// Returns what follows the scheme in `Authorization` (RFC 9110 §11.4), or `nil` if the header
    /// is absent or has another scheme.
    ///
    /// - Parameter scheme: The scheme in lower case.
    public func credentials(scheme: StaticString) -> ArraySlice<UInt8>? {
        let count = scheme.utf8CodeUnitCount
        guard let value = self.combinedSlice("authorization"), value.count > count + 1,
            value[value.startIndex + count] == ByteClass.space,
            value.withUnsafeBytes({ $0.equals(0..<count, ignoringCaseOf: scheme) })
        else { return nil }
        return value.dropFirst(count + 1)
    }

    /// Returns the value as a string, or `nil` if the header is absent or empty.
    public func nonEmptyText(_ name: StaticString) -> String? {
        self.text(name).flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Returns a copy with more headers appended, or `nil` if it would exceed the maximum head
    /// size.
    func adding(_ headers: [(name: [UInt8], value: [UInt8])]) -> Headers? {
        var bytes = self.bytes
        var lines = self.lines
        for (name, value) in headers {
            let start = bytes.count
            guard start + name.count + value.count <= Int(UInt16.max) else { return nil }
            bytes += name
            bytes += value
            lines.append(
                HeaderLine(
                    nameStart: UInt16(start), nameCount: UInt16(name.count),
                    valueStart: UInt16(start + name.count), valueCount: UInt16(value.count)))
        }
        return Headers(bytes: bytes, lines: lines)
    }

    /// Returns a copy without the headers called `name`.
    func removing(_ name: StaticString) -> Headers {
        Headers(bytes: self.bytes, lines: self.lines.filter { !self.isNamed($0, name) })
    }

    public func contains(_ name: StaticString) -> Bool {
        self.lines.contains { self.isNamed($0, name) }
    }

    private func isNamed(_ line: HeaderLine, _ name: StaticString) -> Bool {
        guard Int(line.nameCount) == name.utf8CodeUnitCount else { return false }
        return self.bytes.withUnsafeBufferPointer { bytes in
            let start = Int(line.nameStart)
            for offset in 0..<Int(line.nameCount)
            where bytes[start &+ offset] != name.utf8Start[offset] {
                return false
            }
            return true
        }
    }

    private func isNamed(_ line: HeaderLine, _ name: String) -> Bool {
        guard Int(line.nameCount) == name.utf8.count else { return false }
        return zip(self.bytes[line.name], name.utf8).allSatisfy { $0 == ByteClass.lowered($1) }
    }
}
