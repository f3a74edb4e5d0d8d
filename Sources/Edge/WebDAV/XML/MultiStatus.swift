import Formats
import Gateway
import HTTPSyntax
import IORuntime

/// A 207 Multi-Status response (RFC 4918 §13).
///
/// Its size is the product of the items and the requested properties, so an item's XML is generated
/// only when it is about to be sent.
package struct MultiStatus {
    /// Properties grouped by their status (`propstat`, RFC 4918 §14.22).
    package typealias Groups = [(status: Status, properties: [DAVProperty])]

    /// Longer responses are streamed in pieces of about this size.
    fileprivate static let pieceBytes = 256 << 10
    /// Other tasks run after so many items, whose dead properties may be slow to parse.
    fileprivate static let itemsPerStep = 64

    private var pending: ArraySlice<(rest: Range<Int>, write: (Int, inout XMLWriter) -> Void)> = []

    package init() {}

    /// Returns a writer with the namespace prefixes that clients rely on.
    static func makeWriter(hasDeclaration: Bool = true) -> XMLWriter {
        XMLWriter(
            hasDeclaration: hasDeclaration, invalidCharacters: .replace,
            prefixes: ["d": "DAV:", "oc": XMLName.ownCloudSpace, "nc": XMLName.nextcloudSpace])
    }

    /// Adds an item. Both arguments are evaluated when it is sent.
    package mutating func add(
        _ href: @autoclosure @escaping () -> String, _ groups: @autoclosure @escaping () -> Groups
    ) {
        self.add(count: 1) { _, xml in
            var response = ResponseWriter(&xml) { $0.text(href()) }
            for group in groups() {
                for property in group.properties {
                    response.beginProperty(group.status, &xml)
                    property.write(to: &xml)
                }
            }
            response.end(&xml)
        }
    }

    /// Adds items. `write` gets the index of each when it is sent.
    mutating func add(count: Int, _ write: @escaping (Int, inout XMLWriter) -> Void) {
        if count > 0 { self.pending.append((0..<count, write)) }
    }

    /// Adds a remark about the whole response (RFC 4918 §14.25). No item may follow it.
    package mutating func end(withDescription text: String) {
        self.add(count: 1) { $1.element("d:responsedescription", text) }
    }

    /// Removes the first item and writes it. Returns `false` if there is none.
    fileprivate mutating func writeNext(to xml: inout XMLWriter) -> Bool {
        guard let (rest, write) = self.pending.first else { return false }
        write(rest.lowerBound, &xml)
        self.pending[self.pending.startIndex].rest = rest.dropFirst()
        if rest.count == 1 { self.pending.removeFirst() }
        // An `ArraySlice` keeps its removed elements alive.
        if self.pending.isEmpty { self.pending = [] }
        return true
    }
}

/// Writes one `response` element, and groups its consecutive properties by their status.
struct ResponseWriter {
    /// The status of the open `propstat`, if there is one.
    private var status: Status?

    init(_ xml: inout XMLWriter, href: (inout XMLWriter) -> Void) {
        xml.literal("<d:response><d:href>")
        href(&xml)
        xml.literal("</d:href>")
    }

    /// Call it before writing each property.
    mutating func beginProperty(_ status: Status, _ xml: inout XMLWriter) {
        guard status != self.status else { return }
        self.endGroup(&xml)
        xml.literal("<d:propstat><d:prop>")
        self.status = status
    }

    mutating func end(_ xml: inout XMLWriter) {
        // Without any properties, an empty group still says that the item exists.
        if self.status == nil { self.beginProperty(.ok, &xml) }
        self.endGroup(&xml)
        xml.literal("</d:response>")
    }

    private func endGroup(_ xml: inout XMLWriter) {
        guard let status = self.status else { return }
        xml.literal("</d:prop><d:status>HTTP/1.1 ")
        // Formatting would be slow for the two that every item of a listing has.
        switch status {
        case .ok: xml.literal("200 OK")
        case .notFound: xml.literal("404 Not Found")
        default: xml.text("\(status)")
        }
        xml.literal("</d:status></d:propstat>")
    }
}

extension DAVRequest {
    /// Responds with status 207. An error after the first piece closes the connection.
    ///
    /// - Parameter addPage: Adds further items once the earlier ones are written. Returns false if
    ///   there are none left.
    package func respond(
        _ response: MultiStatus,
        addPage: (inout MultiStatus) async throws -> Bool = { _ in false }
    ) async throws {
        var response = response
        var isAtEnd = false
        var xml = MultiStatus.makeWriter()
        xml.open("d:multistatus")
        func piece() async throws -> [UInt8] {
            var count = 0
            while xml.bytes.count < MultiStatus.pieceBytes, !isAtEnd {
                count += 1
                if count % MultiStatus.itemsPerStep == 0 {
                    try await self.exchange.loop.sleep(for: .zero)
                }
                if response.writeNext(to: &xml) { continue }
                if try await addPage(&response) {
                    // The page was read with the teams that the user had when the request began,
                    // and a slow client chooses how long ago that is.
                    try await self.confirmCredential()
                } else {
                    xml.close("d:multistatus")
                    xml.text("\n")
                    isAtEnd = true
                }
            }
            return xml.takeBytes()
        }
        var first: [UInt8]? = try await piece()
        var headers = self.exchange.makeHeaders()
        headers.addChecked("Content-Type", XMLWriter.contentType)
        if isAtEnd { return await self.exchange.respond(.multiStatus, headers, body: first ?? []) }
        try await self.exchange.stream(.multiStatus, headers, lengthBytes: nil) {
            if let bytes = first.take() { return bytes[...] }
            if isAtEnd { return nil }
            return try await piece()[...]
        }
    }
}
