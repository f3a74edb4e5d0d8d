import EdgeNode
import Gateway
import HTTPTransport
import Signing
import SimulatedAPI
import Simulation
import Testing

@Suite struct ForwardedRequestTests {
    @Test func `signatures and networks of URLs are checked against what the client sent`() throws {
        var settings = SimulatedClusterSettings()
        settings.edge.publicURL = PublicURL("https://files.example.com")
        settings.edge.http.trustedProxies.networks = [try #require(IPNetwork("10.0.1.1"))]
        try S3Client.run(settings) { s3, _ in
            try await s3.expect(200, "PUT a", "text")
            var signer = s3
            signer.host = "files.example.com"
            let presigned = "GET \(signer.presign("GET a"))"
            try await s3.anonymous.expect(403, presigned)
            try await s3.anonymous.expect(
                200, presigned, headers: ["X-Forwarded-Host": signer.host])

            let created = try await s3.expect(
                200, "POST /f/photos/a?expires-in=60&network=192.0.2.0%2F24")
            let link = "GET \(created.string("path"))"
            try await s3.anonymous.expect(200, link, headers: ["X-Forwarded-For": "192.0.2.1"])
            try await s3.anonymous.expect(
                403, link, headers: ["X-Forwarded-For": "192.0.2.1, 198.51.100.6"])
        }
    }
}
