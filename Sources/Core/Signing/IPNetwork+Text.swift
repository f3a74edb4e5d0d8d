extension IPAddress: CustomStringConvertible {
    /// Dotted decimal, or eight groups of hexadecimal digits, none left out.
    package var description: String {
        guard self.bytes.count == 16 else {
            return self.bytes.map { "\($0)" }.joined(separator: ".")
        }
        return stride(from: 0, to: 16, by: 2).map { place in
            String(UInt16(self.bytes[place]) << 8 | UInt16(self.bytes[place + 1]), radix: 16)
        }.joined(separator: ":")
    }
}

extension IPNetwork: CustomStringConvertible {
    /// `10.0.0.0/8`; a single address stands alone.
    package var description: String {
        self.prefixBits == self.address.bytes.count * 8
            ? "\(self.address)" : "\(self.address)/\(self.prefixBits)"
    }
}

extension LinkMethods {
    /// As requests have them.
    package var names: [String] {
        [("GET", LinkMethods.read), ("PUT", .write), ("DELETE", .delete)].compactMap {
            self.contains($1) ? $0 : nil
        }
    }
}
