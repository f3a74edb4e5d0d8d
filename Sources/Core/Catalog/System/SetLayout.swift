import OrderedStorage
import Placement
import Primitives
import Wire

/// Replaces the layout, if `expected` is still the current version.
package struct SetLayout: Command {
    package static let rules = CommandRules(
        tag: 177, scope: .systemGroup, proposer: .operator, isIdempotent: true)

    package let expected: LayoutVersion
    package let layout: Layout

    package init(expected: LayoutVersion, layout: Layout) {
        self.expected = expected
        self.layout = layout
    }

    package typealias Outcome = LayoutOutcome

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let current = try entry.view.layout()
        if current == self.layout { return .layoutSet(self.layout.version) }
        let version = current?.version ?? .none
        guard version == self.expected, self.layout.version > version else {
            return .layoutChanged(current: version)
        }
        entry.put(CatalogFamilies.rows, CatalogKeys.layout, self.layout.row)
        return .layoutSet(self.layout.version)
    }
}

extension SetLayout: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.expected.rawValue)
        writer.write(self.layout)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            expected: LayoutVersion(try reader.read()), layout: try Layout(from: &reader))
    }
}

/// The outcome of a command that sets or follows a layout.
package enum LayoutOutcome: CommandOutcome {
    /// The layout is now current.
    case layoutSet(LayoutVersion)
    /// A different layout is current. Nothing changed.
    case layoutChanged(current: LayoutVersion)
}

extension LayoutOutcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .layoutSet(let version): writer.write(tag: 70) { $0.write(version.rawValue) }
        case .layoutChanged(let version): writer.write(tag: 71) { $0.write(version.rawValue) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 70: self = .layoutSet(LayoutVersion(try reader.read()))
        case 71: self = .layoutChanged(current: LayoutVersion(try reader.read()))
        default: throw reader.unknownOutcome
        }
    }
}
