import Catalog
import Formats
import Gateway

/// The body of DeleteObjects: the keys, and whether the client wants to receive only failures.
package struct DeleteDocument: Equatable, Sendable {
    package struct Item: Equatable, Sendable {
        /// As the client wrote it; the response repeats it.
        package let key: String
        /// Nil: no object can have that key.
        package let object: ObjectKey?
        package let precondition: ObjectPrecondition
        /// As the client wrote it; nil: the current one.
        package let version: String?
    }

    /// Amazon S3 API Reference, DeleteObjects.
    package static let maxKeys = 1_000
    /// Enough for a thousand keys of a kilobyte, of which XML makes up to six, and their versions.
    package static let limitBytes = 8 << 20

    package let items: [Item]
    package let isQuiet: Bool

    package init(_ body: [UInt8]) throws(S3Refusal) {
        let root = try XMLElement.read(request: body)
        let objects = root.children.filter { $0.name == "Object" }
        guard root.name == "Delete", (1...Self.maxKeys).contains(objects.count) else {
            throw S3Refusal(.malformedXML)
        }
        self.isQuiet = root.first("Quiet")?.text.lowercased() == "true"
        var items: [Item] = []
        for object in objects {
            guard let key = object.first("Key")?.text else { throw S3Refusal(.malformedXML) }
            // To ignore a condition could delete an object that the client wants to keep.
            for condition in ["LastModifiedTime", "Size"] where object.first(condition) != nil {
                throw S3Refusal(
                    .notImplemented, "\(condition) is not implemented as a condition of a delete")
            }
            let version = object.first("VersionId")?.text
            items.append(
                Item(
                    key: key, object: ObjectKey(key),
                    precondition: try Self.precondition(object.first("ETag")?.text),
                    version: version?.isEmpty == true ? nil : version))
        }
        self.items = items
    }

    private static func precondition(_ text: String?) throws(S3Refusal) -> ObjectPrecondition {
        guard let text, !text.isEmpty else { return .none }
        if text == "*" { return .present }
        let bare =
            text.utf8.first == UInt8(ascii: "\"") ? String(text.dropFirst().dropLast()) : text
        guard let tag = ObjectETag(bare) else { throw S3Refusal(.malformedXML) }
        return .matches(tag)
    }
}
