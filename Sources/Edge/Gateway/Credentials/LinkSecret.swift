import Catalog
import ClusterClient
import Cryptography
import DriveAccess
import HTTPTransport
import ObjectAccess
import Primitives

/// The secret in the URL of a share link, and what proves its password if it has one.
package struct LinkSecret: Credential {
    /// A link that its visitor may use.
    package struct Holder: Sendable {
        package let opened: DriveAccess.OpenedShareLink
        /// The hash that proves the link's password, or `nil` if it has none.
        package let key: [UInt8]?
    }

    private let drives: DriveAccess
    package let token: TokenHash
    private let slot: Slot
    private let address: String
    /// Whose guesses count together.
    private let guesser: String
    /// The `Holder.key` of an earlier visit, if the client has one.
    package var key: [UInt8]?
    package var password: String?

    /// - Throws: `Denial.unknown` if the text isn't the secret of a link.
    package init(_ text: String, of exchange: APIExchange, _ gateway: Gateway) throws {
        guard let secret = BearerToken(text), secret.kind == .link else {
            throw Denial.unknown(.link)
        }
        (self.drives, self.token, self.slot) = (gateway.drives, TokenHash(of: text), secret.slot)
        self.address = exchange.auditAddress
        // A cache node could state another client for every guess.
        self.guesser = exchange.cacheNode?.address ?? exchange.clientAddress
    }

    package func verify(_ lookups: Lookups, since earlier: Identity<Holder>?) async throws
        -> Identity<Holder>
    {
        let opened = try await self.drives.link(
            self.token, in: self.slot, address: self.address, deadline: lookups.deadline)
        let link = opened.link
        guard let earlier else {
            let holder = Holder(opened: opened, key: try await self.provePassword(of: link))
            return Identity(holder, sender: link.visitor, limits: .init(expires: link.expires))
        }
        // This is a repeated check of a running request, which has proved the password already. It
        // goes on unless the link's settings have changed what it was allowed.
        let before = earlier.holder.opened.link
        // A link with a download limit can't open an editor, so a new limit closes open ones.
        let isLimited = before.options.maxDownloads == nil && link.options.maxDownloads != nil
        guard link.options.role == before.options.role, link.options.role != .editor || !isLimited,
            link.password == nil || link.password == before.password
        else { throw Denial.link(.changed) }
        return earlier
    }

    /// - Throws: A `Denial` if the password is missing or wrong, or 429 after too many guesses.
    private func provePassword(of link: ShareLink) async throws -> [UInt8]? {
        guard let record = link.password else { return nil }
        // The same URL must not be served to those who lack the password.
        Basis.current?.noteUntracked()
        if let key, ConstantTime.equal(SHA256.hash(key), record.sha256) { return key }
        guard let password else { throw Denial.link(.passwordMissing) }
        let passwords = self.drives.linkPasswords
        switch try await passwords.check(password, record, of: link, from: self.guesser) {
        case .right(let key): return key
        case .wrong: throw Denial.link(.wrongPassword)
        case .mustWait(let seconds): throw Refusal.tooManyPasswords(waitSeconds: seconds)
        }
    }
}

extension ShareLink {
    var visitor: Sender {
        .visitor(of: self.creator.text, link: Hex.encode(self.token.sha256.prefix(6)))
    }
}
