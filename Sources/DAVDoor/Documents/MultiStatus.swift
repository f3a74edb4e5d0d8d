import Documents
import HTTPSyntax

/// Writes what a request found out about several items (RFC 4918 §13), piece by piece.
struct MultiStatus {
    /// Some clients read nothing else.
    static let contentType = "application/xml; charset=utf-8"

    private(set) var text: String

    /// - Parameter isBeginning: false for what follows an earlier piece.
    init(isBeginning: Bool = true) {
        self.text =
            isBeginning
            ? "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<d:multistatus xmlns:d=\"DAV:\" "
                + "xmlns:oc=\"\(XMLName.ownCloud)\" xmlns:nc=\"\(XMLName.nextcloud)\">"
            : ""
    }

    mutating func end() { self.text += "</d:multistatus>\n" }

    /// - Parameter groups: properties as XML, by the status that each has.
    mutating func add(_ href: String, _ groups: [(status: Status, properties: [String])]) {
        self.text += "<d:response><d:href>\(href.escapedForXML)</d:href>"
        // A response without any property still says that the item exists.
        let groups = groups.enumerated().filter { $0.offset == 0 || !$0.element.properties.isEmpty }
        let hasSome = groups.contains { !$0.element.properties.isEmpty }
        for (_, group) in groups where !hasSome || !group.properties.isEmpty {
            self.text +=
                "<d:propstat><d:prop>\(group.properties.joined())</d:prop>"
                + "<d:status>HTTP/1.1 \(group.status)</d:status></d:propstat>"
        }
        self.text += "</d:response>"
    }

    /// A property that a client has made. Some clients know the namespaces of sync clients only by their usual prefixes.
    static func element(_ property: XMLElement) -> String {
        let hasPrefix = [XMLName.ownCloud, XMLName.nextcloud].contains(property.fullName.space)
        return hasPrefix && property.attributes.isEmpty
            ? self.element(property.fullName, property.innerXML) : property.xml
    }

    /// - Parameter value: XML.
    static func element(_ name: XMLName, _ value: String) -> String {
        let (tag, declaration) =
            switch name.space {
            case "DAV:": ("d:\(name.local)", "")
            case XMLName.ownCloud: ("oc:\(name.local)", "")
            case XMLName.nextcloud: ("nc:\(name.local)", "")
            case "": (name.local, "")
            default: ("x:\(name.local)", " xmlns:x=\"\(name.space.escapedForXML)\"")
            }
        return value.isEmpty
            ? "<\(tag)\(declaration)/>" : "<\(tag)\(declaration)>\(value)</\(tag)>"
    }
}

extension XMLName {
    static func dav(_ local: String) -> XMLName { XMLName("DAV:", local) }
    static let ownCloud = "http://owncloud.org/ns"
    static let nextcloud = "http://nextcloud.org/ns"
    static let microsoft = "urn:schemas-microsoft-com:"
}
