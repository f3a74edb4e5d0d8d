import Formats
import Primitives

/// What a provider says about the user who has signed in. Only `subject` identifies them.
public struct IdentityClaims: Sendable {
    public let subject: String
    /// The ID of the user's session at the provider.
    public let session: String?
    /// When the user last entered their credentials there.
    public let authenticated: Timestamp?
    /// The claims of the ID token, and then those of UserInfo.
    var sources: [JSONValue]

    /// Adds the answer of the UserInfo endpoint, where some providers put the groups.
    ///
    /// - Throws: If it is about another user (OpenID Connect Core §5.3.2).
    public mutating func add(userInfo: JSONValue) throws(OpenIDError) {
        guard userInfo["sub"].isText(self.subject) else { throw .wrongClaim("sub") }
        self.sources.append(userInfo)
    }

    private func text(_ name: String) -> String? {
        self.sources.lazy.compactMap { $0[name]?.text }.first { !$0.isEmpty }
    }

    /// The user's full name, if it is safe to show on other users' screens and terminals.
    public var displayName: String? {
        self.text("name").flatMap { name in
            let isPlain = name.unicodeScalars.allSatisfy {
                $0.properties.generalCategory != .control
            }
            return isPlain && !InvisibleText.matches(name) ? name : nil
        }
    }

    /// The address, and whether the same source says that the provider has verified it.
    public var email: (address: String, isVerified: Bool)? {
        guard let address = self.text("email") else { return nil }
        let isVerified = self.sources.contains {
            $0["email"].isText(address) && [true, "true"].contains($0["email_verified"] ?? .null)
        }
        return (address, isVerified)
    }

    /// A proposal for a username: up to 30 of `a-z`, `0-9`, and single dots and hyphens inside.
    public var username: String {
        let name = self.text("preferred_username") ?? self.text("email") ?? self.text("name") ?? ""
        var bytes: [UInt8] = []
        // In ASCII, the hyphen and the dot precede `0-9` and `a-z`. So `last > dot` means that the
        // last byte is no separator, which rules out a leading or a doubled one.
        let (dot, hyphen) = (UInt8(ascii: "."), UInt8(ascii: "-"))
        for byte in FoldedName.withoutAccents(name).prefix(while: { $0 != UInt8(ascii: "@") }) {
            if (0x30...0x39).contains(byte) || (0x61...0x7a).contains(byte) {
                bytes.append(byte)
            } else if let last = bytes.last, last > dot {
                bytes.append(byte == dot ? dot : hyphen)
            }
        }
        bytes = Array(bytes.prefix(30))
        if let last = bytes.last, last <= dot { bytes.removeLast() }
        return bytes.isEmpty ? "user" : String(repairing: bytes)
    }

    /// Returns the user's groups, or `nil` if the claim is missing, which is not an empty list.
    ///
    /// - Parameter claim: The claim's name, or else a path such as `realm_access.roles`.
    public func groups(in claim: String) -> [String]? {
        for source in self.sources {
            let path = claim.splitBytes(separator: ".")
            switch source[claim] ?? path.reduce(Optional(source), { $0?[String($1)] }) {
            case .array(let groups):
                return groups.compactMap { if case .number(let id) = $0 { id } else { $0.text } }
            // A string is one group. If it were split, whoever can name a group `x,admins` would
            // get the rights of `admins`.
            case .text(let name): return name.isEmpty ? [] : [name]
            case .object(let members): return members.map(\.name)
            case .number(let id): return [id]
            case .null, .bool, .encodedObject, nil: continue
            }
        }
        // Keycloak, which marks its tokens with this `typ`, omits an empty list. Whoever has left
        // their last group would keep its roles. But without UserInfo, the list may be there.
        return self.sources.count > 1 && self.sources[0]["typ"] == "ID" ? [] : nil
    }
}
