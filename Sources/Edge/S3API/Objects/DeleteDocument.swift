import Catalog
import Formats
import Gateway

/// The request body of DeleteObjects.
package struct DeleteDocument: Equatable, Sendable {
    package struct Item: Equatable, Sendable {
        /// The key as the client sent it, which the response echoes.
        package let key: String
        /// The parsed key, or `nil` if it is invalid.
        package let object: ObjectKey?
        package let precondition: ObjectPrecondition
        /// The version ID as the client sent it, or `nil` for the current version.
        package let version: String?
    }

    /// Amazon S3 API Reference, DeleteObjects.
    package static let maxKeys = 1_000
    /// Enough for 1,000 keys of 1 KiB, each up to six times as long when escaped, and their
    /// versions.
    package static let limitBytes = 8 << 20

    package let items: [Item]
    package let isQuiet: Bool

    package init(_ body: [UInt8]) throws {
        let root = try XMLElement.read(request: body)
        let objects = root.all("Object")
        guard root.name == "Delete", (1...Self.maxKeys).contains(objects.count) else {
            throw S3Refusal(.malformedXML)
        }
        self.isQuiet = root.first("Quiet")?.text.lowercased() == "true"
        self.items = try objects.map { object in
            guard let key = object.first("Key")?.text else { throw S3Refusal(.malformedXML) }
            // Ignoring a condition could delete an object that the client wants to keep.
            for condition in ["LastModifiedTime", "Size"] where object.first(condition) != nil {
                throw S3Refusal(
                    .notImplemented, "\(condition) is not implemented as a delete condition")
            }
            let version = object.first("VersionId")?.text
            return Item(
                key: key, object: ObjectKey(key),
                precondition: try Self.precondition(object.first("ETag")?.text),
                version: version?.isEmpty == true ? nil : version)
        }
    }

    private static func precondition(_ text: String?) throws -> ObjectPrecondition {
        guard let text, !text.isEmpty else { return .none }
        if text == "*" { return .present }
        let bare =
            text.utf8.first == UInt8(ascii: "\"") ? String(text.dropFirst().dropLast()) : text
        guard let tag = ObjectETag(bare) else { throw S3Refusal(.malformedXML) }
        return .matches(tag)
    }
}
