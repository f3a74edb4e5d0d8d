import APITesting
import Cryptography
import Formats
import HTTPSyntax
import Primitives
import Simulation
import TestSupport
import Testing

extension APIClient {
    @discardableResult
    package func addWebhook(on folder: String, to url: String = "https://hooks.example/in?key=hush")
        async throws -> APIResponse
    {
        try await self.expect(201, "POST webhooks", ["folder_id": "\(folder)", "url": "\(url)"])
    }

    package func receiver() async throws -> FakeServer {
        try await self.testbed.serve("https://hooks.example") { _ in .init(204) }
    }
}

extension FakeServer {
    /// The paths of all changes that it has received.
    package var paths: [String] {
        self.requests.flatMap { request -> [String] in
            guard case .array(let list)? = JSONValue(request.body)?["data"]?["changes"] else {
                return []
            }
            return list.compactMap { $0["path"]?.text }
        }
    }

    /// Checks each request's signature, and that an ID stands for one body.
    package func expectSigned(with secret: String) {
        let key = Base64.decode(secret.dropFirst("whsec_".count)) ?? []
        var bodies: [String: [UInt8]] = [:]
        for request in self.requests {
            let headers = request.head.headers
            let (id, time) = (headers.text("webhook-id") ?? "", headers.text("webhook-timestamp"))
            let signed = Array("\(id).\(time ?? "").".utf8) + request.body
            expectEqual(
                headers.text("webhook-signature"),
                "v1," + Base64.encode(HMACSHA256.authenticate(signed, key: key)))
            expectEqual(bodies.updateValue(request.body, forKey: id) ?? request.body, request.body)
        }
    }
}
