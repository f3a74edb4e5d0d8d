/// Where browsers find the other edges of the cluster, and which of them share the sessions of this one.
package struct EdgeOrigins: Sendable {
    /// An edge that has announced its ports.
    package struct Edge: Sendable {
        /// Its address without the port.
        let machine: String
        let plainPort: UInt16
        /// Nil: the edge has no certificate.
        let securePort: UInt16?

        package init(machine: String, plainPort: UInt16, securePort: UInt16?) {
            self.machine = machine
            self.plainPort = plainPort
            self.securePort = securePort
        }
    }

    /// The address of this edge without its port.
    private let machine: String?
    private let others: [Edge]

    package init(machine: String?, others: [Edge]) {
        self.machine = machine
        self.others = others
    }

    /// The origins of the other edges, such as `http://10.0.0.2:9002`.
    ///
    /// - Parameter host: what the browser calls this edge. Edges of the same machine get that name too, because
    ///   browsers send a session only to the name that it came from.
    package func all(isSecure: Bool, asSeenAt host: ArraySlice<UInt8>?) -> [String] {
        let name = host.flatMap(Self.name)
        return self.others.compactMap { edge in
            let host = edge.machine == self.machine ? name ?? edge.machine : edge.machine
            return edge.origin(isSecure: isSecure, host: host)
        }
    }

    /// Whether a page of another origin may use the session that its requests carry. This is the only place that
    /// decides it.
    ///
    /// The page of an edge goes on at another one when its own edge dies. Browsers send a session's cookie to all
    /// ports of a host, and let pages of all these ports send requests with it. So any program that listens on the
    /// same host could use the session if its pages were allowed. Only a port that an edge of the cluster has
    /// announced is one of ours. It stays so while the edge is down, because then its page needs the others.
    ///
    /// Edges of other hosts are refused: the cookie doesn't reach them, so their pages have sessions of their own.
    ///
    /// - Parameter host: that of the request.
    package func mayUseSession(
        pageOf origin: String, isSecure: Bool, host: ArraySlice<UInt8>?
    ) -> Bool {
        guard let name = host.flatMap(Self.name) else { return false }
        return self.others.contains { edge in
            edge.machine == self.machine
                && edge.origin(isSecure: isSecure, host: name) == origin
        }
    }

    /// The name or IPv4 address in a Host field. Nil for anything else: it goes into the page's policy.
    private static func name(_ host: ArraySlice<UInt8>) -> String? {
        let name = host.prefix { $0 != UInt8(ascii: ":") }
        let isPlain = name.allSatisfy { byte in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."):
                true
            default: false
            }
        }
        return isPlain && !name.isEmpty ? String(decoding: name, as: UTF8.self).lowercased() : nil
    }
}

extension EdgeOrigins.Edge {
    /// As browsers write it: without the usual port.
    fileprivate func origin(isSecure: Bool, host: String) -> String? {
        guard isSecure else {
            return "http://\(host)" + (self.plainPort == 80 ? "" : ":\(self.plainPort)")
        }
        return self.securePort.map { "https://\(host)" + ($0 == 443 ? "" : ":\($0)") }
    }
}
