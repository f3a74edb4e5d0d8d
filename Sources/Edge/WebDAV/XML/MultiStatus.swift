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

    private var pending: ArraySlice<(inout XMLWriter) -> Void> = []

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
        self.pending.append { Self.write(href(), groups(), to: &$0) }
    }

    /// Adds a remark about the whole response (RFC 4918 §14.25). No item may follow it.
    package mutating func end(withDescription text: String) {
        self.pending.append { $0.element("d:responsedescription", text) }
    }

    /// Removes the first item and writes it. Returns `false` if there is none.
    fileprivate mutating func writeNext(to xml: inout XMLWriter) -> Bool {
        guard let write = self.pending.popFirst() else { return false }
        // An `ArraySlice` keeps its removed elements alive.
        if self.pending.isEmpty { self.pending = [] }
        write(&xml)
        return true
    }

    /// Returns a status line. Every item of a listing has one or both of the literal ones.
    private static func line(of status: Status) -> String {
        if status == .ok { return "HTTP/1.1 200 OK" }
        return status == .notFound ? "HTTP/1.1 404 Not Found" : "HTTP/1.1 \(status)"
    }

    private static func write(_ href: String, _ groups: Groups, to xml: inout XMLWriter) {
        let isEmpty = groups.allSatisfy { $0.properties.isEmpty }
        xml.element("d:response") { xml in
            xml.element("d:href", href)
            // Without any properties, an empty group still says that the item exists.
            for group in groups.prefix(isEmpty ? 1 : .max)
            where isEmpty || !group.properties.isEmpty {
                xml.element("d:propstat") { xml in
                    xml.element("d:prop") { xml in
                        for property in group.properties { property.write(to: &xml) }
                    }
                    xml.element("d:status", Self.line(of: group.status))
                }
            }
        }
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
