import Catalog
import ClusterClient
import IORuntime
import Primitives

/// The mail that users ask for. Each method returns once it is in the outbox.
///
/// Those that queue a mail throw `.mailOff` if no mail server is set.
extension Accounts {
    package func requireMail() async throws {
        guard try await self.config().sendsMail else { throw AccountError.mailOff }
    }

    /// Returns the address to which `invite` sends a user's invitation, if any.
    package func invitationAddress(of name: UserName) async throws -> EmailAddress? {
        guard let user = try await self.find(UserQuery(name)), !user.isDisabled,
            let address = user.invitationAddress(at: self.cluster.clock.time),
            address.mailbox != nil
        else { return nil }
        return try await self.config().sendsMail ? address : nil
    }

    /// Removes an address that a thief may have set, when the account is reset. They could
    /// otherwise take it over again with *Forgot password*.
    func removeRecentAddress(of name: UserName) async throws {
        let user = try await self.find(UserQuery(name))
        guard user?.hasRecentAddress(at: self.cluster.clock.time) == true else { return }
        var changes = UserChanges()
        changes.email = ""
        try await self.change(name, changes)
    }

    /// Sends a link that confirms the address in a user's profile.
    ///
    /// - Throws: `.badEmail`, or `.tooMuchMail`.
    package func requestConfirmation(of name: UserName) async throws {
        try await self.requireMail()
        let email = try await self.find(UserQuery(name))?.email ?? ""
        try await self.queue(.token(.confirmation), for: name, to: [email])
    }

    /// Confirms a user's address with the token that was sent to it.
    ///
    /// - Throws: `.linkExpired` unless the token is valid for this user, or `.emailTaken`.
    package func confirmEmail(of name: UserName, token secret: String) async throws {
        let token = try await self.find(MailTokenQuery(TokenHash(of: secret), in: name.slot))
        guard let token, token.purpose == .confirmation, token.user == name else {
            throw AccountError.linkExpired
        }
        // The token from the mail is the credential for this change, in place of a session. The
        // leader verifies it again, so `.forbidden` means that it is no longer valid.
        var owner = self
        owner.credential = .signedInUser(secret: secret)
        do {
            try await owner.change(name, UserChanges(confirming: token.address))
        } catch AccountError.forbidden { throw AccountError.linkExpired }
    }

    /// Sets a password with the token from a reset link, and revokes the sessions and access keys.
    ///
    /// - Throws: `.linkExpired`, or `.badPassword`.
    package func resetPassword(of name: UserName, token secret: String, to password: String)
        async throws
    {
        do {
            try await self.accept(invitation: secret, of: name, password: password)
        } catch AccountError.invitationExpired { throw AccountError.linkExpired }
    }

    /// Sends a share link to any addresses, or to none of them.
    ///
    /// - Parameter title: The name of the link's item, for the audit log.
    /// - Throws: `.badEmail`, or `.tooMuchMail`.
    package func send(
        _ link: ShareLink, titled title: String, from name: UserName, to emails: [String]
    ) async throws {
        try await self.requireMail()
        let item = link.item
        let events = emails.flatMap {
            self.events(.linkMailed, item: item.number, name: title, [.user: $0], in: [item.drive])
        }
        try await self.queue(.shareLink(link.token, item), for: name, to: emails, recording: events)
    }

    private func queue(
        _ content: MailContent, for name: UserName, to emails: [String],
        recording events: [Event] = []
    ) async throws {
        let addresses = emails.compactMap { EmailAddress($0) }.filter { $0.mailbox != nil }
        guard !emails.isEmpty, addresses.count == emails.count else { throw AccountError.badEmail }
        let mail = QueueMail(content, for: name, to: addresses)
        guard try await self.submit(mail, recording: events, on: .mailQueued) == .mailQueued
        else { throw AccountError.tooMuchMail }
    }
}
