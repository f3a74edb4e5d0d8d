import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Links that open items of drives without an account.
extension DriveAccess {
    package struct NewLink: Sendable {
        package let path: ItemPath
        package let drive: BucketName
        package let subject: Subject
        package var label = ""
        /// Nil: the link has no end.
        package var lifetimeSeconds: UInt32?
        /// Nil: none is needed.
        package var password: String?
        package var terms = LinkTerms()

        package init(
            to path: ItemPath, in drive: BucketName, by subject: some SubjectConvertible
        ) {
            self.path = path
            self.drive = drive
            self.subject = subject.subject
        }
    }

    /// Makes a link. Returns the secret that opens it, which nobody can ask for again.
    package func make(
        _ link: NewLink, deadline: Instant
    ) async throws(DriveError) -> PersonalSecret {
        let secret = PersonalSecret(
            .link, in: link.drive.slot,
            random: self.environment.randomBytes(PersonalSecret.randomBytes))
        let record = try await self.record(of: link.password, for: link.subject)
        var create = CreateDriveLink(
            SessionToken(of: secret.text), to: link.path, in: link.drive, by: link.subject,
            label: link.label, lifetimeSeconds: link.lifetimeSeconds, password: record)
        create.terms = link.terms
        _ = try await self.change(create, deadline: deadline)
        return secret
    }

    /// Changes a link, whose secret stays the same.
    ///
    /// - Parameter password: the new one, which this adds to `changes`. Nil leaves the old one.
    package func change(
        _ link: DriveLink, _ changes: LinkChanges, password: NewSetting<String>? = nil,
        by subject: Subject, deadline: Instant
    ) async throws(DriveError) {
        var changes = changes
        if let password {
            changes.password = NewSetting(try await self.record(of: password.value, for: subject))
        }
        _ = try await self.change(
            ChangeDriveLink(link.token, in: link.item.drive, by: subject, changes),
            deadline: deadline)
    }

    private func record(of password: String?, for subject: Subject) async throws(DriveError)
        -> PasswordRecord?
    {
        guard let password else { return nil }
        guard let record = await self.passwords.record(of: password, from: subject.origin?.address)
        else {
            throw .access(.unavailable("too many passwords are being hashed"))
        }
        return record
    }

    /// Counts a step of a download against the link's limit. Returns false if it would exceed it.
    ///
    /// - Parameter sizeBytes: The size of the whole file or archive.
    package func count(
        _ step: CountDownload.Step, of ticket: DownloadTicket, sizeBytes: UInt64,
        by link: DriveLink, deadline: Instant
    ) async throws(DriveError) -> Bool {
        let count = CountDownload(
            step, of: ticket, sizeBytes: sizeBytes, by: link.token, in: link.item.drive.slot)
        return try await self.submit(count, deadline: deadline) == .downloadCounted
    }

    // MARK: Opening

    /// A link, and who asks by it.
    package struct OpenedLink: Sendable {
        package let link: DriveLink
        package let subject: Subject
    }

    /// What a link opens; nil if it doesn't work.
    ///
    /// - Parameter address: the client's, for the audit log.
    package func link(
        _ text: String, address: String, deadline: Instant
    ) async throws(DriveError) -> OpenedLink? {
        guard let secret = PersonalSecret(text), secret.kind == .link else { return nil }
        let link: DriveLink
        do throws(DriveError) {
            link = try await self.ask(
                DriveLinkQuery(SessionToken(of: text), in: secret.slot), deadline: deadline)
        } catch {
            guard case .refused = error else { throw error }
            return nil
        }
        guard !self.hasExpired(link),
            case .works(var subject) = try await self.state(of: link, deadline: deadline)
        else { return nil }
        subject.scope = link.subject.scope
        subject.origin = RequestOrigin(
            address: address,
            label: link.label.isEmpty
                ? "link" : "link: \(link.label)".prefix(bytes: CatalogLimits.userLabelBytes))
        return OpenedLink(link: link, subject: subject)
    }

    /// Whether a link works, or why it doesn't.
    package enum LinkState: Equatable, Sendable {
        /// - `creator`: the link's creator, with everything that they may do.
        case works(creator: Subject)
        case expired
        /// It was used as often as it may.
        case usedUp
        /// What it opens is in the trash.
        case itemDeleted
        case creatorRemoved
        /// The link works again when its creator is enabled.
        case creatorDisabled
        /// The maker couldn't make it now.
        case creatorLostRole
    }

    package struct ListedLink: Sendable {
        package let link: DriveLink
        package let state: LinkState
    }

    /// The links to an item, for a manager.
    package func links(
        to path: ItemPath, in drive: BucketName, for subject: Subject, deadline: Instant
    ) async throws(DriveError) -> [ListedLink] {
        let links = try await self.ask(
            DriveLinksQuery(to: path, in: drive, for: subject), deadline: deadline)
        // All of them open the same item, so their makers alone make a difference.
        var known: [UserName: LinkState] = [:]
        var listed: [ListedLink] = []
        for link in links {
            var state: LinkState
            if let former = known[link.creator] {
                state = former
            } else {
                state = try await self.state(of: link, deadline: deadline)
                known[link.creator] = state
            }
            if link.isUsedUp { state = .usedUp }
            if self.hasExpired(link) { state = .expired }
            listed.append(ListedLink(link: link, state: state))
        }
        return listed
    }

    /// Counts the links to an item and to everything below it, and returns the first `limit` of them.
    /// The subject must be an editor, and gets the links themselves only as a manager.
    package func nestedLinks(
        below item: DriveItem, for subject: Subject, limit: Int, deadline: Instant
    ) async throws(DriveError) -> (count: Int, links: [DriveLink]) {
        var (count, links, start) = (0, [DriveLink](), [UInt8]())
        repeat {
            let page = try await self.ask(
                NestedLinksQuery(below: item, for: subject, start: start), deadline: deadline)
            count += Int(page.count)
            links += page.links.prefix(limit - links.count)
            start = page.next
        } while !start.isEmpty
        return (count, links)
    }

    /// The group's time stands still while nothing changes there, so an edge looks at its own clock too.
    private func hasExpired(_ link: DriveLink) -> Bool {
        link.ends.map { $0 <= self.environment.wallClock } ?? false
    }

    /// Whether the maker of a link could still make it.
    private func state(
        of link: DriveLink, deadline: Instant
    ) async throws(DriveError) -> LinkState {
        do throws(DriveError) {
            let creator = try await self.ask(UserQuery(link.creator), deadline: deadline)
            guard !creator.isDisabled else {
                return creator.isRemoved ? .creatorRemoved : .creatorDisabled
            }
            var subject = Subject(link.creator)
            subject.teams = creator.teams
            let place = try await self.find(
                ItemPath(from: link.item.number), in: link.item.drive, for: subject,
                deadline: deadline
            ).place
            guard place.role >= .manager else { return .creatorLostRole }
            return place.isPresent ? .works(creator: subject) : .itemDeleted
        } catch {
            guard case .refused = error else { throw error }
            return .creatorLostRole
        }
    }
}

extension DriveLink {
    /// Whether it allows no further download.
    package var isUsedUp: Bool {
        self.terms.maxDownloads.map { self.downloads.count >= $0 } ?? false
    }
}
