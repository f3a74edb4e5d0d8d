import Formats
import SimulatedAPI
import TestSupport
import Testing

@Suite(.short) struct BrowserTests {
    @Test func `an unknown URL gives browsers a page, and other clients S3's error`() throws {
        try APIClient.run(withSlotsFor: ["login"]) { ada, _ in
            let (visitor, html) = (ada.anonymous, "text/html,*/*")
            for target in ["/login", "/ada/a.txt?utm_source=x"] {
                let page = try await visitor.expect(404, "GET \(target)", headers: ["Accept": html])
                expectTrue(page.text.contains("Page not found"))
                expectTrue(try await visitor.expect(403, "GET \(target)").text.contains("<Error>"))
            }
            try await visitor.expect(303, "GET /?fbclid=x", headers: ["Accept": html])
            let presigned = try await visitor.send(
                "GET", "/ada/a.txt?X-Amz-Signature=1", [("Accept", html)])
            expectTrue(presigned.text.contains("<Error>"))
        }
    }

    @Test func `the web app has a manifest and an icon for home screens`() throws {
        try APIClient.run { ada, _ in
            let manifest = try await ada.anonymous.get("/ui/manifest.json")
            expectEqual(manifest.requiredHeader("content-type"), "application/manifest+json")
            let icon = try await ada.anonymous.get("/ui/app-icon.png")
            expectEqual(icon.requiredHeader("content-type"), "image/png")
            expectTrue(icon.body.starts(with: [0x89] + Array("PNG".utf8)))
        }
    }
}
