import Catalog
import Formats
import Primitives

/// The properties that clients have set (RFC 4918 §4). A file stores them in its object's user
/// metadata, and a folder in its row.
package struct DeadProperties: Equatable {
    private static let headerName = PutFile.propertiesHeader

    package private(set) var all: [XMLElement] = []

    package init(of item: Item?) {
        guard let item, let text = Self.text(of: item) else { return }
        do { self.all = try XMLElement.read(text, isStored: true).children } catch {
            // The metadata was overwritten through S3. Treat the file as having no properties.
        }
    }

    private static func text(of item: Item) -> [UInt8]? {
        guard let file = item.file else { return item.properties.isEmpty ? nil : item.properties }
        let header = file.head.attributes.metadata.first { $0.name == Self.headerName }
        return header.flatMap { Base64.decode($0.value) }
    }

    package mutating func set(_ property: XMLElement) {
        if let place = self.all.firstIndex(where: { $0.fullName == property.fullName }) {
            self.all[place] = property
        } else {
            self.all.append(property)
        }
    }

    mutating func remove(_ name: XMLName) { self.all.removeAll { $0.fullName == name } }

    /// The stored form, which is empty if there are no properties.
    package var bytes: [UInt8] {
        guard !self.all.isEmpty else { return [] }
        var xml = XMLWriter(hasDeclaration: false, invalidCharacters: .replace)
        xml.element("p") { xml in
            for property in self.all { xml.element(property) }
        }
        return xml.bytes
    }

    /// The stored form as object metadata, which is empty if there are no properties.
    package var headers: [ObjectHeader] {
        self.all.isEmpty
            ? [] : [ObjectHeader(name: Self.headerName, value: Base64.encode(self.bytes))]
    }

    /// Returns `metadata` with its dead properties replaced by these.
    func headers(beside metadata: [ObjectHeader]) -> [ObjectHeader] {
        metadata.filter { $0.name != Self.headerName } + self.headers
    }

    package func fits(_ item: Item) -> Bool {
        guard let file = item.file else {
            return self.bytes.count <= CatalogLimits.folderPropertyBytes
        }
        let headers = self.headers(beside: file.head.attributes.metadata)
        return ObjectHeader.sizeBytes(of: headers) <= CatalogLimits.userMetadataBytes
    }
}
