internal import Primitives

extension IPAddress: CustomStringConvertible {
    /// The address in dotted decimal, or as eight hexadecimal groups without `::` compression.
    public var description: String {
        guard self.bytes.count == 16 else {
            return self.bytes.map { "\($0)" }.joined(separator: ".")
        }
        return stride(from: 0, to: 16, by: 2).map { place in
            String(UInt16(self.bytes[place]) << 8 | UInt16(self.bytes[place + 1]), radix: 16)
        }.joined(separator: ":")
    }

    /// The address as the system formats it: `description`, with the longest run of zero groups
    /// shortened to `::` (RFC 5952 §4).
    public var canonicalText: String {
        guard self.bytes.count == 16 else { return self.description }
        let groups = self.description.splitBytes(separator: ":")
        var longest = 0..<0
        for start in groups.indices {
            let count = groups[start...].prefix { $0 == "0" }.count
            if count > max(longest.count, 1) { longest = start..<start + count }
        }
        guard !longest.isEmpty else { return self.description }
        return groups[..<longest.lowerBound].joined(separator: ":") + "::"
            + groups[longest.upperBound...].joined(separator: ":")
    }
}

extension IPNetwork: CustomStringConvertible {
    /// The network in CIDR notation, such as `10.0.0.0/8`. A single address has no prefix length.
    public var description: String {
        self.prefixBits == self.address.bytes.count * 8
            ? "\(self.address)" : "\(self.address)/\(self.prefixBits)"
    }
}

extension SignedURLMethods {
    /// The names of the HTTP methods.
    public var names: [String] {
        [("GET", SignedURLMethods.read), ("PUT", .write), ("DELETE", .delete)].compactMap {
            self.contains($1) ? $0 : nil
        }
    }
}
