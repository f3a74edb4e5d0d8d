import Catalog
import ClusterClient
import Cryptography
import IORuntime
import ObjectAccess
import Primitives

/// Share links, which give access to an item without an account.
extension DriveAccess {
    /// The parameters of a link to create.
    package struct NewShareLink: Sendable {
        package var label = ""
        /// The link's lifetime, or `nil` if it never expires.
        package var lifetimeSeconds: UInt32?
        /// The link's password, or `nil` if it needs none.
        package var password: String?
        package var options = ShareLinkOptions()

        package init() {}
    }

    /// Counts a step of a download against the link's limit. Returns `false` if it would exceed the
    /// limit.
    ///
    /// - Parameter sizeBytes: The size of the whole file or archive.
    package func count(
        _ step: CountDownload.Step, of ticket: DownloadTicket, sizeBytes: UInt64,
        by link: ShareLink, deadline: Instant
    ) async throws -> Bool {
        let count = CountDownload(
            step, of: ticket, sizeBytes: sizeBytes, by: link.token, in: link.item.drive.slot)
        return try await self.submit(count, deadline: deadline) == .downloadCounted
    }

    // MARK: Opening

    /// A valid link, and the subject that its visitors act as.
    package struct OpenedShareLink: Sendable {
        package let link: ShareLink
        package let subject: Subject
        /// The creator's display name, or else their username.
        package let creatorName: String
    }

    /// Resolves a link by the hash of its secret, which is no credential by itself. Every use of a
    /// link passes here, so this is where the `LinkRules` block it or shorten its lifetime.
    ///
    /// - Parameter address: The client's address, for the audit log.
    /// - Throws: A `Denial` if the link is unknown or no longer valid.
    package func link(
        _ token: TokenHash, in slot: Slot, address: String, deadline: Instant
    ) async throws -> OpenedShareLink {
        let query = ShareLinkQuery(token, in: slot)
        guard let link = try await self.objects.metadata.query(query, deadline: deadline).found
        else { throw Denial.unknown(.link) }
        func ended(_ end: CredentialEnd) -> Denial { .ended(.link, of: link.creator.text, end) }
        let rules = try await self.objects.linkRules(deadline: deadline)
        if self.hasExpired(link) { throw ended(.expired) }
        if let error = rules.violation(by: link, at: self.clusterTime) {
            throw Denial.linkRules(error)
        }
        var subject: Subject
        let name: String
        switch try await self.state(of: link, deadline: deadline) {
        case .active(let creator, let creatorName): (subject, name) = (creator, creatorName)
        case .expired: throw ended(.expired)
        case .creatorRemoved: throw ended(.userDeleted)
        case .creatorDisabled: throw ended(.userDisabled)
        case .usedUp: throw Denial.link(.usedUp)
        case .itemDeleted: throw Denial.link(.itemDeleted)
        case .creatorLostRole: throw Denial.link(.creatorLostRole)
        case .blocked(let error): throw Denial.linkRules(error)
        }
        subject.scope = link.subject.scope
        subject.link = link.token
        subject.origin = RequestOrigin(
            address: address,
            label: link.label.isEmpty
                ? "link" : "link: \(link.label)".prefix(bytes: CatalogLimits.userLabelBytes))
        return OpenedShareLink(link: rules.limiting(link), subject: subject, creatorName: name)
    }

    /// Whether a link is active, or why it isn't.
    package enum ShareLinkState: Equatable, Sendable {
        /// The link works. `creator` has the creator's full permissions.
        case active(creator: Subject, name: String)
        case expired
        /// The link has reached its download limit.
        case usedUp
        /// The item is in the trash.
        case itemDeleted
        case creatorRemoved
        /// The link works again when its creator is enabled.
        case creatorDisabled
        /// The creator may no longer create links to the item.
        case creatorLostRole
        /// The link works again if it is changed to follow the rule, or the rule is relaxed.
        case blocked(LinkRuleError)
    }

    package struct ListedShareLink: Sendable {
        package let link: ShareLink
        package let state: ShareLinkState
    }

    /// Describes a link, given what `state(of:)` has returned for it.
    package func listed(_ link: ShareLink, _ state: ShareLinkState, under rules: LinkRules)
        -> ListedShareLink
    {
        var state = state
        if let error = rules.violation(by: link, at: self.clusterTime) { state = .blocked(error) }
        if link.isUsedUp { state = .usedUp }
        if self.hasExpired(link) { state = .expired }
        return ListedShareLink(link: rules.limiting(link), state: state)
    }

    /// Checks cluster time, because a group's time doesn't advance while the group is idle.
    package func hasExpired(_ link: ShareLink) -> Bool {
        link.expires.map { $0 <= self.clusterTime } ?? false
    }

    /// Checks that the link's creator could still create it, and that its item exists.
    package func state(of link: ShareLink, deadline: Instant) async throws -> ShareLinkState {
        do {
            let creator = try await self.query(UserQuery(link.creator), deadline: deadline)
            guard creator.isActive else {
                return creator.isRemoved ? .creatorRemoved : .creatorDisabled
            }
            let subject = Subject(link.creator, teams: creator.teams)
            let located = try await self.find(
                ItemPath(from: link.item.number), in: link.item.drive, for: subject,
                deadline: deadline
            ).located
            if located.role < .manager {
                // The drive refuses this unless the creator's team lets them have links.
                let path = ItemPath(from: link.item.number)
                _ = try await self.query(
                    ShareLinksQuery(to: path, in: link.item.drive, for: subject), deadline: deadline
                )
            }
            let name = creator.displayName.isEmpty ? link.creator.text : creator.displayName
            return located.isPresent ? .active(creator: subject, name: name) : .itemDeleted
        } catch is DriveRefusal {
            return .creatorLostRole
        }
    }
}

extension ShareLink {
    /// Whether the link has reached its download limit.
    package var isUsedUp: Bool {
        self.options.maxDownloads.map { self.downloads.count >= $0 } ?? false
    }
}
