import Catalog
import Formats
import Primitives

/// The properties that clients have made (RFC 4918 §4). Those of a file are kept with its bytes, as metadata of the object,
/// and those of a folder with the folder.
struct DeadProperties: Equatable {
    private static let field = "dav-properties"

    private(set) var all: [XMLElement] = []

    init(of item: Item?) {
        guard let item, let text = Self.text(of: item) else { return }
        do throws(XMLElement.Failure) {
            self.all = try XMLElement.read(text).children
        } catch {
            // Somebody has written the metadata by S3. The file has no properties then.
        }
    }

    private static func text(of item: Item) -> [UInt8]? {
        guard let file = item.file else { return item.properties.isEmpty ? nil : item.properties }
        let field = file.head.attributes.metadata.first { $0.name == Self.field }
        return field.flatMap { Base64.decode($0.value) }
    }

    subscript(_ name: XMLName) -> XMLElement? { self.all.first { $0.fullName == name } }

    mutating func set(_ property: XMLElement) {
        if let place = self.all.firstIndex(where: { $0.fullName == property.fullName }) {
            self.all[place] = property
        } else {
            self.all.append(property)
        }
    }

    mutating func remove(_ name: XMLName) { self.all.removeAll { $0.fullName == name } }

    /// As a folder keeps them; empty without properties.
    var bytes: [UInt8] {
        self.all.isEmpty ? [] : Array("<p>\(self.all.map(\.xml).joined())</p>".utf8)
    }

    /// The metadata of the object; none without properties.
    var headers: [ObjectHeader] {
        self.all.isEmpty ? [] : [ObjectHeader(name: Self.field, value: Base64.encode(self.bytes))]
    }

    /// The metadata with these properties instead of earlier ones.
    func headers(beside metadata: [ObjectHeader]) -> [ObjectHeader] {
        metadata.filter { $0.name != Self.field } + self.headers
    }

    func fits(_ item: Item) -> Bool {
        guard let file = item.file else {
            return self.bytes.count <= CatalogLimits.folderPropertyBytes
        }
        let headers = self.headers(beside: file.head.attributes.metadata)
        return ObjectHeader.sizeBytes(of: headers) <= CatalogLimits.userMetadataBytes
    }
}
