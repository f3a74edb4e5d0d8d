import HTTPSyntax
import HTTPTransport
import IORuntime
import MemoryIO
import Primitives
import Testing

@Suite struct ForwardProxyTests {
    /// Sends a request to port 80 of `host`, and expects an error with this description.
    ///
    /// - Parameter proxy: Serves a connection to port 3128. Nothing listens on other ports.
    private func expect(
        _ message: String, host: String = "files.example.com", _ variables: [String: String],
        proxy: (@Sendable (ScriptedClient) async throws -> Void)? = nil
    ) throws {
        let environment = MemoryEnvironment()
        let loop = environment.memoryLoop
        try loop.run {
            let listener = try environment.listen(on: .init(host: "p", port: 3128), loop: loop)
            var settings = HTTPClientSettings()
            settings.proxies = ProxySettings(variables)
            let client = HTTPClient(environment, loop: loop, settings: settings)
            let request = loop.spawn {
                let error = await #expect(throws: HTTPClientError.self) {
                    _ = try await client.send(
                        OutgoingRequest(.get, target: "/", host: "h"),
                        to: HTTPEndpoint(.init(host: host, port: 80)),
                        deadline: loop.now + .seconds(9))
                }
                #expect(error?.description.hasPrefix(message) == true, "\(error as Any)")
            }
            try await proxy?(ScriptedClient(stream: listener.accept()))
            await request.finished()
        }
    }

    @Test(arguments: [
        (
            ["http_proxy": "HTTP://a:1/", "all_proxy": "b:2"],
            "proxy a:1: connection to a:1 refused"
        ),
        (["http_proxy": "", "ALL_PROXY": "b"], "proxy b:1080:"),
        (["http_proxy": "http://ada:se/cr@t@[::1]"], "proxy [::1]:1080:"),
        (["HTTP_PROXY": "a:1", "https_proxy": "a:1"], "connection to files"),
        (["http_proxy": "a:1", "no_proxy": "other", "NO_PROXY": "*"], "proxy a:1:"),
        (["all_proxy": "socks5://ada:secret@a:1"], "invalid all_proxy: expected"),
        (["http_proxy": "http://ada:secret"], "invalid http_proxy: expected"),
        (["all_proxy": "socks5://a:1", "NO_PROXY": "*"], "connection to files"),
    ])
    func `the variables select the proxy`(variables: [String: String], message: String) throws {
        try self.expect(message, variables)
    }

    @Test(arguments: [
        ("example.com", "example.com", true), (".example.com", "example.com", true),
        ("a, EXAMPLE.com", "files.Example.com.", true), ("example.com", "badexample.com", false),
        ("files.example.com", "example.com", false), (".,", "example.com", false),
        ("10.0.0.0/8", "10.1.2.3", true), ("10.0.0.0/16", "10.1.2.3", false),
        ("2.3", "10.1.2.3", false), ("a,::1", "::1", true), ("localhost", "127.0.0.1", false),
        ("example.com:80", "files.example.com", true), ("example.com:81", "example.com", false),
        ("10.1.2.3:80", "10.1.2.3", true), ("[::1]:80", "::1", true), ("::1:80", "::1", false),
    ])
    func `no_proxy lists domains and networks`(list: String, host: String, isDirect: Bool) throws {
        try self.expect(
            isDirect ? "connection to" : "proxy", host: host,
            ["http_proxy": "a:1", "no_proxy": list])
    }

    @Test func `only the proxy gets the credentials`() throws {
        try self.expect("timed out", host: "::1", ["http_proxy": "ada:a%40b@p:3128"]) { proxy in
            #expect(
                try await proxy.read(until: "\r\n\r\n")
                    == "CONNECT [::1]:80 HTTP/1.1\r\nHost: [::1]:80\r\n"
                    + "Proxy-Authorization: Basic YWRhOmFAYg==\r\n\r\n")
            try await proxy.send("HTTP/1.0 200 Connection established\r\n\r\n")
            #expect(try await proxy.readToEnd() == "GET / HTTP/1.1\r\nHost: h\r\n\r\n")
        }
    }

    @Test(arguments: [
        ("HTTP/1.1 404 Not Found\r\n\r\n", "proxy p:3128: CONNECT failed with status 404"),
        ("SSH-2.0\r\n", "proxy p:3128: malformed response"), ("HTTP/1.1 2", "timed out"),
    ])
    func `without a tunnel nothing is sent, and the connection is closed`(
        response: String, message: String
    ) throws {
        try self.expect(message, ["http_proxy": "p:3128"]) { proxy in
            _ = try await proxy.read(until: "\r\n\r\n")
            try await proxy.send(response)
            #expect(try await proxy.readToEnd() == "")
        }
    }
}
