import Formats
import Primitives
import Wire

/// The character encoding that a user has chosen for a text file.
@Wire public struct ChosenEncoding: WireMessage, Equatable {
    /// A `TextEncoding.name`.
    @Label("_") @Limit(TextEncoding.maxNameBytes) public let name: String
    /// Whether it was chosen for another version of the file.
    public var isInherited = false

    /// The choice as it applies to another version.
    public var inherited: ChosenEncoding { ChosenEncoding(self.name, isInherited: true) }

    /// `nil` for an encoding of a later release.
    public var hint: DecodedText.Hint? {
        guard let encoding = TextEncoding(label: self.name.utf8) else { return nil }
        return self.isInherited ? .inherited(encoding) : .chosen(encoding)
    }
}
