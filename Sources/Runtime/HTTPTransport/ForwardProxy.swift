import HTTPSyntax
import IORuntime
import Primitives

/// An HTTP proxy through which a client opens tunnels (RFC 9110 §9.3.6).
struct ForwardProxy {
    let address: SocketAddress
    private var headers = HeaderBlock()

    /// The port of a URL without one, as in curl.
    private static let defaultPort = 1080

    /// Parses `[http://][USER:PASSWORD@]HOST[:PORT]`. The credentials may be percent-encoded.
    init?(_ url: String) {
        var rest = url.dropFirst(url.lowercased().hasBytePrefix("http://") ? 7 : 0)
        guard !rest.contains("://") else { return nil }
        if let end = rest.lastByteIndex(of: "@") {
            let text = Array(rest[..<end].utf8) + (rest[..<end].containsByte(":") ? "" : ":").utf8
            let value = "Basic " + Base64.encode(PercentCoding.decode(text[...]) ?? text)
            do { try self.headers.add("Proxy-Authorization", value) } catch { return nil }
            rest = rest[end...].dropFirst()
        }
        let host = String(rest.withoutTrailingSlash)
        let hasPort = host.containsByte(":") && !host.hasByteSuffix("]")
        guard let address = SocketAddress(hasPort ? host : "\(host):\(Self.defaultPort)") else {
            return nil
        }
        self.address = address
    }

    /// Turns a connection to the proxy into one to `server`, or closes it and throws.
    func openTunnel(
        to server: SocketAddress, on stream: any ByteStream, _ settings: HTTPClientSettings,
        by deadline: Instant
    ) async throws(HTTPClientError) {
        let status: Status
        do {
            let request = try OutgoingRequest(
                .other("CONNECT"), target: "\(server)", host: "\(server)", headers: self.headers)
            // The client speaks first in the tunnel, so this can't read beyond the head.
            status = try await ClientExchange(
                request, .none, on: stream, expectsContinue: false, isAbandoned: nil,
                settings: settings
            ).run(by: deadline).status
        } catch {
            stream.close()
            // It is usually the server that is silent.
            if error as? HTTPClientError == .deadlineExceeded { throw .deadlineExceeded }
            throw self.error("\(error)")
        }
        if status.isSuccess { return }
        stream.close()
        let code = status.rawValue
        let advice =
            [401, 407].contains(code)
            ? "check the username and password in its URL" : "to bypass it, set no_proxy"
        throw self.error(
            "CONNECT failed with status \(code); \(advice)",
            isFinal: [401, 403, 405, 407].contains(code))
    }

    /// Returns an error that names the proxy, without its credentials.
    func error(_ reason: String, isFinal: Bool = false) -> HTTPClientError {
        .proxy("proxy \(self.address): \(reason)", isFinal: isFinal)
    }
}
