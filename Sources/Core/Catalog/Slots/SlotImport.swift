internal import OrderedStorage
internal import Primitives
internal import Wire

/// The row for slots that the group is importing. It exists from the first `ClearImport` of an
/// attempt until the group adopts the slots.
struct SlotImport: Equatable {
    let slots: SlotRange
    let epoch: Epoch
    var stage: Stage

    enum Stage: Equatable {
        /// The group is erasing its old rows of the slots, and continues at this place. Ends when
        /// none is left.
        case clearing(SlotErasure)
        /// The group has imported this number of pieces. Ends when the group adopts the slots.
        case taking(pieces: UInt64)
    }
}

/// The place where the erasing of slots continues.
struct SlotErasure: Equatable {
    var section: SlotSection
    /// Nil for the first row of the section.
    var next: [UInt8]?

    static let beginning = SlotErasure(section: .first, next: nil)
}

/// The row for slots whose rows the group is dropping.
struct SlotDrop: Equatable {
    let slots: SlotRange
    var erasure: SlotErasure
}

private let formatVersion: UInt8 = 1

extension SlotImport: WireMessage {
    func encode(into writer: inout ByteWriter) {
        writer.write(formatVersion)
        writer.write(self.slots)
        writer.write(self.epoch.rawValue)
        switch self.stage {
        case .clearing(let erasure): writer.write(tag: 1) { $0.write(erasure) }
        case .taking(let pieces): writer.write(tag: 2) { $0.write(pieces) }
        }
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(formatVersion)
        self.slots = try SlotRange(from: &reader)
        self.epoch = Epoch(try reader.read())
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self.stage = .clearing(try SlotErasure(from: &reader))
        case 2: self.stage = .taking(pieces: try reader.read())
        default: throw .invalid(field: "stage of an import", offset: at)
        }
    }
}

extension SlotErasure: WireMessage {
    func encode(into writer: inout ByteWriter) {
        writer.write(self.section.rawValue)
        writer.writeOptional(self.next) { $0.writeBytes($1) }
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let section = SlotSection(rawValue: try reader.read()) else {
            throw .invalid(field: "section of rows", offset: at)
        }
        self.section = section
        self.next = try reader.readOptional { (reader) throws(FormatError) in
            Array(try reader.readBytes(field: "key of a row", limit: CatalogLimits.rowKeyBytes))
        }
    }
}

extension SlotDrop: WireMessage {
    func encode(into writer: inout ByteWriter) {
        writer.write(formatVersion)
        writer.write(self.slots)
        writer.write(self.erasure)
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(formatVersion)
        self.slots = try SlotRange(from: &reader)
        self.erasure = try SlotErasure(from: &reader)
    }
}
