import Catalog
import Formats
import HTTPSyntax
import Primitives

/// A property in a multi-status response.
@Memberwise package struct DAVProperty {
    package enum Value {
        case text(String)
        case number(UInt64)
        case date(Timestamp)
        case isoDate(Timestamp)
        /// Well-formed child elements.
        case markup(String)
        case etag(FileStamp)
        /// Child elements, written by the closure.
        case elements((inout XMLWriter) -> Void)
        /// A dead property, as the client sent it.
        case dead(XMLElement)

        func write(_ tags: XMLWriter.Tags, to xml: inout XMLWriter) {
            xml.element(tags) { xml in
                switch self {
                case .text(let text): xml.text(text)
                case .number(let number): xml.plain { $0.append(digitsOf: number) }
                case .date(let time): xml.plain { HTTPDate.append(time, to: &$0) }
                case .isoDate(let time): xml.plain { ISOTime.appendInSeconds(time, to: &$0) }
                case .markup(let markup): xml.raw(markup)
                case .etag(let stamp):
                    xml.literal("&quot;")
                    xml.plain(stamp.appendETag)
                    xml.literal("&quot;")
                case .elements(let content): content(&xml)
                case .dead(let element): xml.contents(of: element)
                }
            }
        }

        /// Returns the value of `resourcetype`.
        static func resourceType(isFolder: Bool) -> Value {
            isFolder ? .markup("<d:collection/>") : .text("")
        }
    }

    @Label("_") let name: XMLName
    private let value: Value

    /// Creates a property with text, or an empty one.
    package init(_ name: XMLName, _ text: String = "") { self.init(name, value: .text(text)) }

    init(dead element: XMLElement) { self.init(element.fullName, value: .dead(element)) }

    package static func resourceType(isFolder: Bool) -> DAVProperty {
        DAVProperty(.dav("resourcetype"), value: .resourceType(isFolder: isFolder))
    }

    static func tags(of name: XMLName) -> XMLWriter.Tags {
        // The iOS app finds this property only by this prefix.
        MultiStatus.makeWriter(hasDeclaration: false)
            .tags(of: name, declaring: name == .sharePermissions ? "x1" : "x")
    }

    func write(to xml: inout XMLWriter) {
        if case .dead(let element) = self.value {
            // Some clients recognize these namespaces only by their customary prefixes.
            let needsPrefix = [XMLName.ownCloudSpace, XMLName.nextcloudSpace]
                .contains(where: self.name.space.hasSameBytes)
            guard needsPrefix, element.attributes.isEmpty else { return xml.element(element) }
        }
        self.value.write(Self.tags(of: self.name), to: &xml)
    }
}

extension XMLName {
    static let ownCloudSpace = "http://owncloud.org/ns"
    static let nextcloudSpace = "http://nextcloud.org/ns"

    package static func dav(_ local: String) -> XMLName { XMLName("DAV:", local) }
    package static func ownCloud(_ local: String) -> XMLName { XMLName(self.ownCloudSpace, local) }
    package static func nextcloud(_ local: String) -> XMLName {
        XMLName(self.nextcloudSpace, local)
    }
}

extension XMLWriter {
    /// The media type of XML responses. Some clients accept no other.
    package static let contentType = "application/xml; charset=utf-8"

    /// Returns a complete document whose root element declares `prefixes`.
    package static func document(
        _ root: StaticString, prefixes: Prefixes = [:], _ content: (inout XMLWriter) -> Void
    ) -> [UInt8] {
        var xml = XMLWriter(invalidCharacters: .replace, prefixes: prefixes)
        xml.open(root)
        content(&xml)
        xml.close(root)
        xml.text("\n")
        return xml.bytes
    }
}
