/// The order in which a node creates its pending copies. The least comes first.
///
/// Raw values are in the keys of `Tables.pendingCopies`, and never change.
public enum CopyPriority: RawRepresentable, Comparable, Sendable {
    /// Before all copies. Only a cursor has it.
    case start
    /// The chunk can lose this many nodes. With 0, the next loss destroys it.
    case margin(Int)
    /// The chunk's listed holders can't give it back. These wait, as there may be no source.
    case unreadable
    /// Nothing is missing: the chunk changes from copies to erasure-coded fragments, or back.
    case conversion

    public init(rawValue: UInt8) {
        switch rawValue {
        case 0: self = .start
        case 254: self = .unreadable
        case 255: self = .conversion
        default: self = .margin(Int(rawValue) - 1)
        }
    }

    public var rawValue: UInt8 {
        switch self {
        case .start: 0
        case .margin(let nodes): UInt8(clamping: nodes + 1)
        case .unreadable: 254
        case .conversion: 255
        }
    }

    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
}
