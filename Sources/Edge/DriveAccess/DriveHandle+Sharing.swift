import Catalog
import ClusterClient
import Cryptography
import IORuntime
import ObjectAccess
import Primitives

/// The grants and share links of a drive.
extension DriveHandle {
    /// Returns the grants that apply to an item, or all of the drive's if `path` is `nil`.
    package func grants(on path: ItemPath?) async throws -> [ItemGrant] {
        try await self.all(GrantsQuery(on: path, in: self.name, for: self.subject))
    }

    /// Returns the rules for links, bypassing the cache.
    package func linkRules() async throws -> LinkRules {
        try await self.access.query(DriveRulesQuery(), deadline: self.deadline()).links
    }

    /// Returns those of an item's links that the subject controls, with their states.
    package func links(to path: ItemPath) async throws -> [DriveAccess.ListedShareLink] {
        let deadline = self.deadline()
        let links = try await self.access.query(
            ShareLinksQuery(to: path, in: self.name, for: self.subject), deadline: deadline)
        guard !links.isEmpty else { return [] }
        let rules = try await self.linkRules()
        // All links are to the same item, so the state depends only on the creator.
        var known: [UserName: DriveAccess.ShareLinkState] = [:]
        var listed: [DriveAccess.ListedShareLink] = []
        for link in links {
            let state: DriveAccess.ShareLinkState
            if let former = known[link.creator] {
                state = former
            } else {
                state = try await self.access.state(of: link, deadline: deadline)
                known[link.creator] = state
            }
            listed.append(self.access.listed(link, state, under: rules))
        }
        return listed
    }

    /// Counts the links to an item and to everything below it, and returns the first `limit` of
    /// them. The subject must be an editor, and gets the links themselves only as a manager.
    package func nestedLinks(
        below number: ItemNumber, limit: Int
    ) async throws -> (count: Int, links: [ShareLink]) {
        let deadline = self.deadline()
        let item = DriveItem(number, in: self.name)
        var (count, links, start) = (0, [ShareLink](), [UInt8]())
        repeat {
            let page = try await self.access.query(
                NestedShareLinksQuery(below: item, for: self.subject, start: start),
                deadline: deadline)
            count += Int(page.count)
            links += page.links.prefix(limit - links.count)
            start = page.links.next?.bytes ?? []
        } while !start.isEmpty
        return (count, links)
    }

    /// Changes a link's settings. Its token stays the same.
    ///
    /// - Parameter password: The new password, or `nil` to keep the current one.
    /// - Throws: `LinkRuleError` if the change itself breaks a rule. A blocked link can be fixed
    ///   one setting at a time.
    package func change(
        _ link: ShareLink, _ changes: ShareLinkChanges, password: NewSetting<String>? = nil
    ) async throws {
        var changes = changes
        let rules = try await self.linkRules()
        let keepsPassword = password.map { $0.value != nil } ?? true
        if let error = rules.violation(hasPassword: keepsPassword) { throw error }
        if let wanted = changes.lifetimeSeconds {
            changes.lifetimeSeconds = NewSetting(
                try rules.lifetime(for: wanted.value, age: self.access.clusterTime - link.created))
        }
        if let password {
            changes.password = NewSetting(try await self.record(of: password.value))
        }
        _ = try await self.change(
            ChangeShareLink(link.token, in: self.name, by: self.subject, changes))
    }

    /// Revokes a link. Returns `false` if there is no such link.
    package func revoke(_ link: ShareLink) async throws -> Bool {
        let delete = DeleteShareLink(link.token, in: self.name, by: self.subject)
        return try await self.submit(delete) == .linkDeleted
    }

    /// Creates a link, and returns its secret token.
    ///
    /// - Throws: `LinkRuleError` if it would break a rule.
    package func createLink(_ link: DriveAccess.NewShareLink, to path: ItemPath) async throws
        -> BearerToken
    {
        let rules = try await self.linkRules()
        if let error = rules.violation(hasPassword: link.password != nil) { throw error }
        let lifetime = try rules.lifetime(for: link.lifetimeSeconds, age: nil)
        let secret = BearerToken(
            .link, in: self.name.slot,
            random: self.access.environment.randomBytes(BearerToken.randomBytes))
        let record = try await self.record(of: link.password)
        let token = TokenHash(of: secret.text)
        let drive = try await self.open()
        var create = CreateShareLink(
            token, to: path, in: self.name, by: self.subject,
            label: link.label, lifetimeSeconds: lifetime, password: record)
        create.options = link.options
        create.encryptedSecret = AES256GCM.seal(
            Array(secret.text.utf8), key: Self.key(of: token, in: drive),
            nonce: ShareLink.secretNonce)
        _ = try await self.change(create)
        // In the creator's own drive, the command has written the entry too.
        if self.name != self.subject.user.drive {
            let entry = ShareLink.globalEntry(of: token, in: self.name, by: self.subject.user)
            await self.access.objects.metadata.cluster.index(deadline: self.deadline()).expedite([
                entry
            ])
        }
        return secret
    }

    /// Decrypts the secrets of links, and records that in the drive's audit log first.
    ///
    /// - Parameter links: Links of this drive that its group has just listed for the subject, each
    ///   with its item. At most `auditEntriesPerCommand`.
    package func revealSecrets(
        of links: [(link: ShareLink, item: Item)]
    ) async throws -> [TokenHash: String] {
        guard !links.isEmpty else { return [:] }
        let bucket = try await self.open()
        var (secrets, entries) = ([TokenHash: String](), [AuditEntry]())
        for (link, item) in links {
            let encrypted = link.encryptedSecret
            let key = Self.key(of: link.token, in: bucket)
            guard
                let secret = AES256GCM.open(encrypted[...], key: key, nonce: ShareLink.secretNonce)
            else { throw AccessError.broken("the secret of link \(link.token) can't be decrypted") }
            secrets[link.token] = String(repairing: secret)
            guard let origin = self.subject.origin else { continue }
            entries.append(
                AuditEntry(
                    .linkCopied, by: self.subject.user, from: origin,
                    at: self.access.environment.wallClock,
                    item: item.number,
                    name: item.displayName(in: self.name)))
        }
        _ = try await self.submit(RecordAudit(entries, in: self.name))
        return secrets
    }

    private static func key(of link: TokenHash, in drive: OpenBucket) -> SymmetricKey {
        drive.key(for: ShareLink.keyPurpose(of: link))
    }

    private func record(of password: String?) async throws -> PasswordRecord? {
        guard let password else { return nil }
        return try await self.access.passwords.record(of: password)
    }
}
