import IORuntime
import Primitives
import Signing

/// Chooses a client's forward proxy from environment variables, by the conventions of curl(1).
public struct ProxySettings: Equatable, Sendable {
    /// The variables that concern proxies. They may contain passwords.
    public let variables: [String: String]

    // In order of precedence. `HTTP_PROXY` is ignored, because a CGI request can set it.
    private static let httpNames = ["http_proxy", "all_proxy", "ALL_PROXY"]
    private static let httpsNames = ["https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"]
    private static let bypassNames = ["no_proxy", "NO_PROXY"]

    /// Reads an environment. An empty variable counts as unset.
    public init(_ variables: [String: String] = [:]) {
        let names = Self.httpNames + Self.httpsNames + Self.bypassNames
        self.variables = variables.filter { names.contains($0.key) && !$0.value.isEmpty }
    }

    /// Reads a process's environment. Unlike for curl, `no_proxy` defaults to this machine.
    public init(ofProcess variables: [String: String]) {
        self.init(["NO_PROXY": "localhost,127.0.0.0/8,::1"].merging(variables) { $1 })
    }

    /// Returns the proxy for a server, or `nil` to connect directly.
    ///
    /// - Throws: `.proxy` if the variable that applies is invalid, so that no traffic bypasses it.
    func proxy(for endpoint: HTTPEndpoint) throws(HTTPClientError) -> ForwardProxy? {
        let names = endpoint.role == nil ? Self.httpNames : Self.httpsNames
        guard let name = names.first(where: self.variables.keys.contains),
            !self.isBypassed(endpoint.address)
        else { return nil }
        if let proxy = self.variables[name].flatMap(ForwardProxy.init) { return proxy }
        throw .proxy("invalid \(name): expected http://[USER:PASSWORD@]HOST:PORT", isFinal: true)
    }

    /// Returns whether `no_proxy` is `*`, or lists the host, its network or a parent domain.
    /// An entry with a port, such as `example.com:8443` or `[::1]:80`, applies only to that port.
    private func isBypassed(_ server: SocketAddress) -> Bool {
        let list = Self.bypassNames.compactMap { self.variables[$0] }.first ?? ""
        let labels = server.host.lowercased().splitBytes(separator: ".")
        return list.lowercased().split { $0 == "," || $0.isWhitespace }.contains { entry in
            if entry == "*" { return true }
            var entry = String(entry)
            // The last group of a bare IPv6 address is not a port.
            if IPNetwork(entry) == nil, let listed = SocketAddress(entry) {
                guard listed.port == server.port else { return false }
                entry = listed.host
            }
            if let address = IPAddress(server.host) {
                return IPNetwork(entry)?.contains(address) == true
            }
            let domain = entry.splitBytes(separator: ".")
            return !domain.isEmpty && labels.suffix(domain.count).elementsEqual(domain)
        }
    }
}
