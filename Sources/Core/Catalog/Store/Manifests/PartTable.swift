import Primitives
import Wire

/// A part number from 1 to 10,000 (Amazon S3, "Multipart upload limits").
@Wire public struct PartNumber: WireMessage, Hashable, Comparable, CustomStringConvertible {
    public static let min = PartNumber(stored: 1)
    public static let max = PartNumber(stored: CatalogLimits.partsPerUpload)

    @Limit(1...CatalogLimits.partsPerUpload) public let rawValue: UInt16

    /// Returns `nil` if the number is out of range.
    public init?(_ number: Int) {
        guard (1...Int(CatalogLimits.partsPerUpload)).contains(number) else { return nil }
        self.rawValue = UInt16(number)
    }

    fileprivate init(stored number: UInt16) { self.rawValue = number }

    /// The following number, or `nil` after `max`.
    public var next: PartNumber? { PartNumber(Int(self.rawValue) + 1) }

    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { String(self.rawValue) }
}

/// The numbers and sizes of a manifest's parts, in order. It lets a reader find the part at an
/// offset without reading part rows.
///
/// Consecutive parts of equal size are run-length encoded, so an upload of equal parts with a
/// shorter last one has two runs however many parts it has.
@Wire public struct PartTable: WireMessage, Equatable {
    /// A run of consecutively numbered parts of equal size.
    @Wire public struct Run: WireMessage, Equatable {
        public let first: PartNumber
        public private(set) var count: UInt16
        /// The size of each part in the run.
        public let partBytes: UInt64

        public var sizeBytes: UInt64 { UInt64(self.count) * self.partBytes }
        public var last: PartNumber { PartNumber(stored: self.first.rawValue + self.count - 1) }

        /// Appends the part if it continues the run, and returns whether it did.
        mutating func extend(_ number: PartNumber, of sizeBytes: UInt64) -> Bool {
            guard self.last.next == number, self.partBytes == sizeBytes else { return false }
            self.count += 1
            return true
        }
    }

    /// A part's byte range within the object.
    public struct Extent: Equatable, Sendable {
        public let number: PartNumber
        /// The offset of the part's first byte.
        public let start: UInt64
        public let sizeBytes: UInt64

        public var range: Range<UInt64> { self.start..<self.start + self.sizeBytes }
    }

    @Limit(Int(CatalogLimits.partsPerUpload)) public private(set) var runs: [Run] = []

    public init() {}

    /// Appends a part. Returns false and changes nothing if its number isn't the highest so far, or
    /// if the object would exceed `CatalogLimits.objectBytes`.
    public mutating func append(_ number: PartNumber, sizeBytes: UInt64) -> Bool {
        guard self.runs.last.map({ $0.last < number }) ?? true,
            sizeBytes <= CatalogLimits.objectBytes,
            self.sizeBytes + sizeBytes <= CatalogLimits.objectBytes
        else { return false }
        if !self.runs.isEmpty, self.runs[self.runs.count - 1].extend(number, of: sizeBytes) {
            return true
        }
        self.runs.append(Run(first: number, count: 1, partBytes: sizeBytes))
        return true
    }

    public var sizeBytes: UInt64 { self.runs.reduce(0) { $0 + $1.sizeBytes } }
    public var partCount: Int { self.runs.reduce(0) { $0 + Int($1.count) } }

    /// Returns the part that contains the byte at `position`, or `nil` if that is past the end.
    public func part(at position: UInt64) -> Extent? {
        var start: UInt64 = 0
        for run in self.runs {
            if position < start + run.sizeBytes {
                let ordinal = (position - start) / run.partBytes
                return Extent(
                    number: PartNumber(stored: run.first.rawValue + UInt16(ordinal)),
                    start: start + ordinal * run.partBytes, sizeBytes: run.partBytes)
            }
            start += run.sizeBytes
        }
        return nil
    }

    /// Returns the extent of a part, or `nil` if the manifest has no such part.
    public func part(_ number: PartNumber) -> Extent? {
        var start: UInt64 = 0
        for run in self.runs {
            if run.first <= number, number <= run.last {
                let ordinal = UInt64(number.rawValue - run.first.rawValue)
                return Extent(
                    number: number, start: start + ordinal * run.partBytes,
                    sizeBytes: run.partBytes)
            }
            start += run.sizeBytes
        }
        return nil
    }

    private var isWellFormed: Bool {
        var sizeBytes: UInt64 = 0
        var last: UInt16 = 0
        var lastSize: UInt64 = 0
        for run in self.runs {
            let number = run.first.rawValue
            // Reject runs that could be merged, so that each table has exactly one encoding.
            let isSeparate =
                number > last && (number > last + 1 || last == 0 || run.partBytes != lastSize)
            guard isSeparate, run.count > 0,
                Int(number) + Int(run.count) - 1 <= Int(CatalogLimits.partsPerUpload),
                run.partBytes <= CatalogLimits.objectBytes
            else { return false }
            sizeBytes += run.sizeBytes
            guard sizeBytes <= CatalogLimits.objectBytes else { return false }
            last = run.last.rawValue
            lastSize = run.partBytes
        }
        return true
    }
}

/// A set of part numbers, stored as ascending ranges.
public struct PartSet: Equatable, Sendable {
    public private(set) var ranges: [ClosedRange<PartNumber>]

    public static let all = PartSet(ranges: [.min ... .max])

    private init(ranges: [ClosedRange<PartNumber>]) { self.ranges = ranges }

    public init() { self.ranges = [] }

    public var isEmpty: Bool { self.ranges.isEmpty }

    /// Appends a part. Returns false and changes nothing if its number isn't the highest so far.
    public mutating func append(_ number: PartNumber) -> Bool {
        guard let last = self.ranges.last else {
            self.ranges = [number...number]
            return true
        }
        guard last.upperBound < number else { return false }
        if last.upperBound.next == number {
            self.ranges[self.ranges.count - 1] = last.lowerBound...number
        } else {
            self.ranges.append(number...number)
        }
        return true
    }

    public var count: Int {
        self.ranges.reduce(0) { $0 + Int($1.upperBound.rawValue - $1.lowerBound.rawValue) + 1 }
    }

    public func contains(_ number: PartNumber) -> Bool {
        self.ranges.contains { $0.contains(number) }
    }

    /// Inserts a part. Returns false if it was already present.
    public mutating func insert(_ number: PartNumber) -> Bool {
        let place = self.ranges.firstIndex { number <= $0.upperBound } ?? self.ranges.count
        if place < self.ranges.count, self.ranges[place].contains(number) { return false }
        let before = place > 0 && self.ranges[place - 1].upperBound.next == number
        let after = place < self.ranges.count && number.next == self.ranges[place].lowerBound
        let first = before ? self.ranges[place - 1].lowerBound : number
        let last = after ? self.ranges[place].upperBound : number
        self.ranges.replaceSubrange(
            (before ? place - 1 : place)..<(after ? place + 1 : place), with: [first...last])
        return true
    }

    /// Returns whether the table contains none of these parts.
    func isDisjoint(with table: PartTable) -> Bool {
        var ranges = self.ranges[...]
        for run in table.runs {
            while let range = ranges.first, range.upperBound < run.first { ranges.removeFirst() }
            if let range = ranges.first, range.lowerBound <= run.last { return false }
        }
        return true
    }

    /// Removes all parts up to and including `number`.
    mutating func removeThrough(_ number: PartNumber) {
        while let first = self.ranges.first, first.lowerBound <= number {
            guard let next = number.next, next <= first.upperBound else {
                self.ranges.removeFirst()
                continue
            }
            self.ranges[0] = next...first.upperBound
            return
        }
    }
}

extension PartSet: WireMessage {
    public func encode(into writer: inout ByteWriter) {
        writer.writeArray(self.ranges) {
            $1.lowerBound.encode(into: &$0)
            $1.upperBound.encode(into: &$0)
        }
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        let bounds = try reader.readArray(
            field: "part ranges", limit: Int(CatalogLimits.partsPerUpload)
        ) { (reader) throws(FormatError) in
            (try PartNumber(from: &reader), try PartNumber(from: &reader))
        }
        var ranges: [ClosedRange<PartNumber>] = []
        for (first, last) in bounds {
            // Reject adjacent ranges, so that each set has exactly one encoding.
            guard first <= last,
                ranges.last.map({ $0.upperBound.rawValue + 1 < first.rawValue }) ?? true
            else { throw .invalid(field: "part ranges", offset: at) }
            ranges.append(first...last)
        }
        self.ranges = ranges
    }
}
