import OrderedStorage
import Primitives
import Wire

/// The progress of an import. The row exists from an attempt's first `ClearImport` until the group
/// adopts the slots.
struct SlotImport: Equatable {
    let slots: SlotRange
    let epoch: Epoch
    var stage: Stage

    enum Stage: Equatable {
        /// The group is erasing its old rows of the slots from this position. Ends when none
        /// remain.
        case clearing(SlotErasure)
        /// The group has imported this many batches. Ends when it adopts the slots.
        case importing(batches: UInt64)
    }
}

/// The position at which erasing resumes.
struct SlotErasure: Equatable {
    var section: SlotSection
    /// The next key, or `nil` for the start of the section.
    var next: [UInt8]?

    static let beginning = SlotErasure(section: .first, next: nil)
}

/// The progress of a `DropRows`.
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
        case .importing(let batches): writer.write(tag: 2) { $0.write(batches) }
        }
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(formatVersion)
        self.slots = try SlotRange(from: &reader)
        self.epoch = Epoch(try reader.read())
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self.stage = .clearing(try SlotErasure(from: &reader))
        case 2: self.stage = .importing(batches: try reader.read())
        default: throw .invalid(field: "import stage", offset: at)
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
            throw .invalid(field: "row section", offset: at)
        }
        self.section = section
        self.next = try reader.readOptional { (reader) throws(FormatError) in
            Array(try reader.readBytes(field: "row key", limit: CatalogLimits.rowKeyBytes))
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
