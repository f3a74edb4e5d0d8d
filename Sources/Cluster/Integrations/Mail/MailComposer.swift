import Catalog
import ClusterClient
import Cryptography
import Health
import Mail
import MetaNode
import Primitives

/// Writes a message from the cluster's current state, and checks that it may still be sent.
struct MailComposer {
    typealias Body = MailMessage.Body

    let lead: LeaderContext
    /// The owner of the queued mail.
    let user: User
    let relay: MailRelay
    let deadline: Instant

    private static let maxSharePages = 10

    /// Returns the message for one mail or several delayed ones, or `nil` if there is none to send.
    func body(of mails: [QueuedMail]) async throws -> Body? {
        let mail = mails[0]
        let allowed = mails.filter {
            $0.recipient == mail.recipient && self.user.allows($0.content, to: $0.recipient)
        }
        let text = try self.text
        switch mail.content {
        // Queries don't return invitations, so only the command can judge a token.
        case .token(let purpose): return try await self.token(purpose, mail)
        // An intruder must not stop a warning by changing the address or the preferences.
        case .event(let event, let detail): return text.event(event, detail)
        case _ where allowed.isEmpty: return nil
        case .notification: return try await self.unread(allowed.map(\.content))
        case .shareLink(let token, let item): return try await self.shareLink(token, to: item)
        case .healthCheck(let name):
            guard let problems = HealthMonitor(self.lead.cluster).problems else {
                throw MailRelay.Problem(description: "The cluster's health isn't known yet")
            }
            return problems.first { $0.check.rawValue == name }.map(text.health)
        }
    }

    private var text: MailText {
        get throws { MailText(site: try self.relay.site, user: self.user) }
    }

    private var subject: Subject {
        var subject = Subject(self.user.name)
        subject.teams = self.user.teams
        return subject
    }

    private func find<Q: Query>(_ query: Q) async throws -> Q.Answer? {
        try await self.lead.cluster.query(query, deadline: self.deadline).found
    }

    /// The token follows from the master key and the row. So no row holds it, and a repeated
    /// message has the same one, whichever copy the recipient keeps.
    private func token(_ purpose: MailToken.Purpose, _ mail: QueuedMail) async throws -> Body? {
        if purpose == .reset {
            let config = try await self.lead.cluster.config(deadline: self.deadline)
            guard self.user.mayUsePassword(whenAllowed: config.allowsPasswords) else { return nil }
        }
        let text = try self.text
        let random = self.lead.masterKeys.newest.derived(for: "mail token \(mail.user) \(mail.id)")
        let secret = BearerToken(
            purpose == .confirmation ? .confirmation : .invitation, in: mail.user.slot,
            random: Array(random.prefix(BearerToken.randomBytes)))
        let outcome = try await self.lead.submit(
            IssueMailToken(TokenHash(of: secret.text), for: mail))
        return outcome == .tokenIssued ? text.token(purpose, secret) : nil
    }

    private func unread(_ contents: [MailContent]) async throws -> Body? {
        var items: [MailText.Unread] = []
        for entry in try await self.find(InboxQuery(of: self.user.name))?.entries ?? [] {
            let event = entry.notification
            guard contents.contains(.notification(event.kind, event.item)),
                // Whoever has taken over an account could mark its warnings as read.
                !entry.isRead || !contents[0].isDelayed, try await self.isRelevant(event)
            else { continue }
            var actors: [String] = []
            for actor in event.actors {
                // Those who use a file request choose any name, also that of a user.
                var found: User?
                if event.kind != .filesReceived, let name = UserName(actor) {
                    found = try await self.find(UserQuery(name))
                }
                actors.append(found?.fullName ?? actor)
            }
            items.append(MailText.Unread(entry: entry, actors: actors))
            if !contents[0].isDelayed { break }
        }
        return items.isEmpty ? nil : try self.text.unread(items, isOptional: contents[0].isDelayed)
    }

    /// Returns whether the user may still see a notification's item, and hasn't answered its share.
    private func isRelevant(_ event: UserNotification) async throws -> Bool {
        guard event.kind.concernsItem else { return true }
        guard let role = try await self.find(ItemRoleQuery(event.item, for: self.subject)) else {
            return false
        }
        guard event.kind == .shared else { return role >= .viewer || event.kind == .addedToTeam }
        var query = SharesQuery(with: event.recipient, for: self.user.name)
        query.selection = .answered
        for _ in 0..<Self.maxSharePages {
            let page = try await self.find(query)
            if let share = page?.first(where: { $0.notice.item == event.item }) {
                return share.state == .pending
            }
            guard let next = page?.next else { break }
            query.after = next
        }
        return true
    }

    private func shareLink(_ token: TokenHash, to item: DriveItem) async throws -> Body? {
        let (path, cluster) = (ItemPath(from: item.number), self.lead.cluster)
        let links = try await self.find(
            ShareLinksQuery(to: path, in: item.drive, for: self.subject))
        let rules = try await cluster.driveRules(deadline: self.deadline).links
        guard let link = links?.first(where: { $0.token == token }).map(rules.limiting),
            rules.violation(by: link, at: cluster.clock.time) == nil,
            link.expires.map({ $0 > cluster.clock.time }) ?? true,
            let found = try await self.find(ItemQuery(path, in: item.drive, for: self.subject)),
            found.located.isPresent,
            let drive = try await cluster.bucketWithKey(item.drive, deadline: self.deadline),
            let key = SymmetricKey(bytes: drive.key)?.derived(for: ShareLink.keyPurpose(of: token)),
            let secret = AES256GCM.open(
                link.encryptedSecret[...], key: key, nonce: ShareLink.secretNonce)
        else { return nil }
        let name = item.number == .root ? item.drive.text : found.item.name.description
        return try self.text.shareLink(link, String(repairing: secret), to: name)
    }
}
