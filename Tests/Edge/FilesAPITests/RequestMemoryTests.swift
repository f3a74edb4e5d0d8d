import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

@Suite struct RequestMemoryTests {
    private static func properties(_ count: Int, namespaceBytes: Int) -> String {
        let namespace = String(repeating: "n", count: namespaceBytes)
        let names = (0..<count).map { "<x:p\($0)/>" }.joined()
        return "<prop xmlns:x='\(namespace)'>\(names)</prop>"
    }

    private static func propfind(_ properties: String) -> [UInt8] {
        Array("<propfind xmlns='DAV:'>\(properties)</propfind>".utf8)
    }

    private static func search(_ properties: String, for literal: String) -> [UInt8] {
        Array(
            """
            <searchrequest xmlns='DAV:'><basicsearch><select>\(properties)</select>
            <from><scope><href>/files/ben</href></scope></from>
            <where><like><prop><displayname/></prop><literal>\(literal)</literal></like></where>
            </basicsearch></searchrequest>
            """.utf8)
    }

    @Test func `a request with an amplified response is rejected, and a long listing is streamed`()
        throws
    {
        try APIClient.run { _, ben in
            let root = "/remote.php/dav/files/ben/"
            let depth = [("Depth", "1")]
            let many = Self.properties(500, namespaceBytes: 200)
            let few = Self.properties(60, namespaceBytes: 200)
            let longNamespace = Self.properties(2, namespaceBytes: 7_000)
            let longLiteral = String(repeating: "%a", count: 5_000)
            let cases: [(String, String, [UInt8], Status)] = [
                ("PROPFIND", root, Self.propfind(longNamespace), .badRequest),
                ("PROPFIND", root, Self.propfind(many), .contentTooLarge),
                (
                    "PROPFIND", "/remote.php/dav/trashbin/ben/trash", Self.propfind(many),
                    .contentTooLarge
                ),
                ("SEARCH", "/remote.php/dav", Self.search(many, for: "%"), .contentTooLarge),
                ("SEARCH", "/remote.php/dav", Self.search(few, for: longLiteral), .contentTooLarge),
            ]
            for (method, target, body, status) in cases {
                let response = try await ben.send(method, target, depth, body: body)
                expectEqual(
                    response.status, status, "\(method) \(target): \(response.text.prefix(200))")
            }

            let part = "--b\r\nX-File-Path: /\r\nContent-Length: 0\r\n\r\n\r\n"
            let bulk = try await ben.send(
                "POST", "/remote.php/dav/bulk", [("Content-Type", "multipart/related; boundary=b")],
                body: Array((String(repeating: part, count: 1_001) + "--b--\r\n").utf8))
            expectEqual(bulk.status, .contentTooLarge)

            for number in 0..<40 { try await ben.put("ben/\(number)", "x") }
            for (method, target, body, items) in [
                ("PROPFIND", root, Self.propfind(few), 41),
                ("SEARCH", "/remote.php/dav", Self.search(few, for: "%"), 40),
            ] {
                let response = try await ben.send(method, target, depth, body: body)
                expectEqual(response.headers.text("transfer-encoding"), "chunked")
                #expect(response.body.count > items * 60 * 200)
                #expect(response.text.hasSuffix("</d:response></d:multistatus>\n"))
            }
        }
    }
}
