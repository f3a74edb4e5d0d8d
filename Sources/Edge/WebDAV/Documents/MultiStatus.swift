import Formats
import Gateway
import HTTPSyntax

/// A response about several items (RFC 4918 §13).
///
/// Its size is the product of the items and the requested properties. So an item's XML is only
/// created when it is about to be sent.
struct MultiStatus {
    /// Properties as XML, by the status that each has.
    typealias Groups = [(status: Status, properties: [String])]

    /// Some clients read nothing else.
    static let contentType = "application/xml; charset=utf-8"
    /// A longer response is streamed in pieces of about this size.
    static let pieceBytes = 256 << 10

    fileprivate static let header =
        "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<d:multistatus xmlns:d=\"DAV:\" "
        + "xmlns:oc=\"\(XMLName.ownCloud)\" xmlns:nc=\"\(XMLName.nextcloud)\">"
    fileprivate static let footer = "</d:multistatus>\n"

    private var pending: ArraySlice<() -> String> = []

    /// Adds an item. Both arguments are evaluated when it is sent.
    mutating func add(
        _ href: @autoclosure @escaping () -> String, _ groups: @autoclosure @escaping () -> Groups
    ) {
        self.pending.append { Self.response(href(), groups()) }
    }

    /// Removes the first item and returns its XML, or `nil` if there is none.
    fileprivate mutating func next() -> String? {
        guard let item = self.pending.popFirst() else { return nil }
        // A slice keeps its removed elements alive.
        if self.pending.isEmpty { self.pending = [] }
        return item()
    }

    private static func response(_ href: String, _ groups: Groups) -> String {
        var text = "<d:response><d:href>\(href.escapedForXML)</d:href>"
        // A response without any property still says that the item exists.
        let groups = groups.enumerated().filter { $0.offset == 0 || !$0.element.properties.isEmpty }
        let hasSome = groups.contains { !$0.element.properties.isEmpty }
        for (_, group) in groups where !hasSome || !group.properties.isEmpty {
            text +=
                "<d:propstat><d:prop>\(group.properties.joined())</d:prop>"
                + "<d:status>HTTP/1.1 \(group.status)</d:status></d:propstat>"
        }
        return text + "</d:response>"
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

extension DAVRequest {
    /// Responds with status 207. An error after the first piece closes the connection.
    ///
    /// - Parameter addPage: Adds further items once the earlier ones are written. Returns false if
    ///   there are none left.
    func respond(
        _ answer: MultiStatus,
        addPage: (inout MultiStatus) async throws(DAVProblem) -> Bool = { _ in false }
    ) async throws(DAVProblem) {
        var answer = answer
        var isAtEnd = false
        func piece(after start: String) async throws(DAVProblem) -> [UInt8] {
            var bytes = Array(start.utf8)
            while bytes.count < MultiStatus.pieceBytes, !isAtEnd {
                if let item = answer.next() {
                    bytes += item.utf8
                } else if try await !addPage(&answer) {
                    bytes += MultiStatus.footer.utf8
                    isAtEnd = true
                }
            }
            return bytes
        }
        var first: [UInt8]? = try await piece(after: MultiStatus.header)
        var headers = self.exchange.makeHeaders()
        headers.addChecked("Content-Type", MultiStatus.contentType)
        if isAtEnd { return await self.exchange.respond(.multiStatus, headers, body: first ?? []) }
        do throws(Refusal) {
            try await self.exchange.stream(.multiStatus, headers, lengthBytes: nil) {
                () async throws(Refusal) -> ArraySlice<UInt8>? in
                if let bytes = first.take() { return bytes[...] }
                if isAtEnd { return nil }
                do throws(DAVProblem) { return try await piece(after: "")[...] } catch {
                    throw error.refusal
                }
            }
        } catch { throw DAVProblem(error) }
    }
}

extension XMLName {
    static func dav(_ local: String) -> XMLName { XMLName("DAV:", local) }
    static let ownCloud = "http://owncloud.org/ns"
    static let nextcloud = "http://nextcloud.org/ns"
    static let microsoft = "urn:schemas-microsoft-com:"
}
