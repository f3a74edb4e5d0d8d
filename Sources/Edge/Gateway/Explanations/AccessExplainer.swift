import APIDocuments
import Catalog
import ClusterClient
import DriveAccess
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Answers an `AccessQuestion` by running the checks that the request would meet. It decides
/// nothing itself.
///
/// The operator gets the whole truth. A user gets an answer only about what they manage, and it is
/// computed from what they could look up anyway. Hiding parts of the reason wouldn't be enough: if
/// Ada shares a folder with the team `board`, the mere verdict "Ben may read it" would tell her who
/// is in that team. So for her, Ben is an active user who is in none but her own teams.
package struct AccessExplainer: Sendable {
    private typealias Answer = AccessExplanationDocument

    /// Why an account or a key can't be used at all.
    private struct Unusable: Error { let reason: String }

    private let drives: DriveAccess
    /// The user who asks, or `nil` for the operator.
    private let inquirer: Subject?

    /// Creates an explainer for a user, whose session must not be scoped.
    package init(_ drives: DriveAccess, for user: User) {
        (self.drives, self.inquirer) = (drives, Subject(user.name, teams: user.teams))
    }

    /// Creates an explainer that hides nothing, in the process of the cluster's operator.
    package init(forOperatorOf cluster: ClusterClient, in environment: any Environment) {
        let settings = ObjectAccessSettings()
        self.drives = DriveAccess(
            ObjectAccess(settings, environment: environment, cluster: cluster))
        self.inquirer = nil
    }

    private var cluster: ClusterClient { self.drives.objects.metadata.cluster }

    private static let unmanaged = Refusal(
        .notFound, code: "no-such-file", "This doesn't exist, or you don't manage it"
    ).because(.invisibleItem)

    /// Answers a question.
    ///
    /// - Throws: 400 if the action doesn't fit the path; for a user, 404 unless they manage the
    ///   item and own the key.
    package func answer(_ question: AccessQuestion, deadline: Instant) async throws
        -> AccessExplanationDocument
    {
        do {
            let permissions = try await self.drives.objects.buckets.open(
                question.start.drive, deadline: deadline, bypassCache: true
            ).permissions
            let bucket = permissions.bucket
            if bucket.isDrive { return try await self.inDrive(question, permissions, deadline) }
            if let inquirer, !inquirer.manages(bucket.owner) { throw Self.unmanaged }
            return try await self.inBucket(question, permissions, deadline)
        } catch AccessError.noSuchBucket, is DriveRefusal {
            guard self.inquirer == nil else { throw Self.unmanaged }
            return self.document(false, "no drive, bucket or item can be found at this path")
        } catch let denial as Denial {
            return self.document(false, "\(denial)")
        } catch let unusable as Unusable {
            return self.document(false, unusable.reason)
        }
    }

    private func document(
        _ isAllowed: Bool, _ reason: String, _ details: [String] = [], about user: UserName? = nil
    ) -> Answer {
        // An answer about another user ignores the teams that the inquirer isn't in, so that user
        // may have more access than it says.
        let isComplete = self.inquirer == nil || user == nil || user == self.inquirer?.user
        return Answer(allowed: isAllowed, reason: reason, details: details, complete: isComplete)
    }

    // MARK: Credentials

    /// Returns a user with their teams, as far as the inquirer may know them.
    private func subject(_ name: UserName, _ deadline: Instant) async throws -> Subject {
        let user = try await self.cluster.user(name.owner, deadline: deadline)
        if let inquirer {
            let teams = user?.isRemoved == false ? user?.teams ?? [] : []
            return Subject(name, teams: teams.filter { inquirer.recipients.contains($0.team) })
        }
        guard let user else { throw Unusable(reason: "no user is named \(name)") }
        if let end = user.inactivity { throw Denial.ended(.session, of: name.text, end) }
        return Subject(name, teams: user.teams)
    }

    private func lacksTwoFactor(_ name: UserName, _ deadline: Instant) async throws -> Bool {
        guard try await self.cluster.accountPolicy(deadline: deadline).requiresTwoFactor,
            try await self.cluster.user(name.owner, deadline: deadline)?.mayHavePassword == true
        else { return false }
        return try await self.cluster.query(TwoFactorQuery(of: name), deadline: deadline).found
            == nil
    }

    private func principal(of id: AccessKeyID, _ deadline: Instant) async throws -> Principal {
        let key = try await self.cluster.query(AccessKeyQuery(id), deadline: deadline).found
        // Another user's key gets the same error as a missing one, which hides that it exists.
        if let inquirer, key?.owner != inquirer.user.owner {
            throw AccountError.noSuchKey
        }
        guard let key else { throw Denial.unknown(.accessKey(id.text)) }
        guard key.state == .active else { throw Unusable(reason: "the access key is disabled") }
        return try await self.cluster.principal(
            of: key, in: self.drives.environment, deadline: deadline
        ).get()
    }

    // MARK: Buckets

    private func inBucket(
        _ question: AccessQuestion, _ permissions: BucketPermissions, _ deadline: Instant
    ) async throws -> Answer {
        var request = try question.request()
        var (principal, user) = (Principal?.none, UserName?.none)
        switch question.actor {
        case .anonymous: break
        case .link: return self.document(false, "links lead only into drives")
        case .key(let id): principal = try await self.principal(of: id, deadline)
        case .user(let name):
            let teams = try await self.subject(name, deadline).teams
            (principal, user) = (Principal(name.owner, teams: teams), name)
        }
        if permissions.bucket.isDrive, [.deleteBucket, .putBucketPolicy].contains(request.action) {
            return self.document(false, "a drive can be neither deleted nor shared through S3")
        }
        request.client = AccessRequest.Client(
            address: question.address ?? "", isSecure: true, referer: nil, userAgent: nil)
        let permission = try await BucketAuthorizer(self.drives.objects, leases: nil).preview(
            request, of: principal, by: permissions, deadline: deadline)
        var details = ["the request needs s3:\(request.action.title)"]
        if let scope = principal?.scope { details.append("the key has \(scope.summary)") }
        if permissions.hasConditions {
            let origin = question.address ?? "an unknown address"
            details.append("the policy's conditions saw a plain HTTPS request from \(origin), now")
        }
        let reason =
            permission.denial?.description
            ?? permissions.allowance(of: permission.request)?.description
            ?? "the key's owner has a sufficient role on the whole drive"
        return self.document(permission.isGranted, reason, details, about: user)
    }

    // MARK: Drives

    private func inDrive(
        _ question: AccessQuestion, _ permissions: BucketPermissions, _ deadline: Instant
    ) async throws -> Answer {
        guard let path = question.path, let owner = UserName(permissions.bucket.owner.text) else {
            throw DriveRefusal.noSuchItem
        }
        // For an S3 action, `.write` is only a filler for the first report, whose verdict is
        // unused.
        var action = DriveAction.write
        if case .drive(let named) = question.action { action = named }
        func report(on subject: Subject, to inquirer: Subject?) async throws -> ItemAccessReport {
            try await self.drives.explain(
                path, in: question.start.drive, for: subject, to: action, inquirer: inquirer,
                deadline: deadline)
        }
        // The first report fails unless the inquirer manages the item, and lists the items on the
        // path. It comes first, so that no other error tells a stranger that the drive exists. The
        // operator isn't a user, and looks with the owner's rights.
        let manager = self.inquirer ?? Subject(owner)
        let place = try await report(on: manager, to: self.inquirer)
        switch (question.actor, question.action) {
        case (.key, _): return try await self.inBucket(question, permissions, deadline)
        case (.anonymous, _): throw Denial.noCredential
        case (_, .s3):
            throw Refusal.invalid("action", "In a drive, S3 actions apply only to access keys")
        case (.user(let name), _):
            let found = try await report(on: self.subject(name, deadline), to: self.inquirer)
            // The strongest source of the role is already in the reason.
            var details = found.sources.dropFirst().map { $0.description(for: name) }
            if let refusal = found.refusal { details.append(action.requirement(after: refusal)) }
            if self.inquirer == nil, try await self.lacksTwoFactor(name, deadline) {
                details.append(
                    "\(name) must set up two-factor authentication. Only app passwords work"
                )
            }
            return self.document(found.refusal == nil, "\(found)", details, about: name)
        case (.link(let id), _):
            let opened = try await self.link(
                id, to: place.items, question.start.drive, manager, deadline)
            guard let opened else {
                return Answer(
                    allowed: false, reason: "no such link leads to the item or a folder above it",
                    details: place.state == .missing
                        ? ["the path doesn't exist; for an item in the trash, use its ID"] : [],
                    complete: manager.manages(permissions.bucket.owner))
            }
            // The report names the creator's teams, so only its verdict may be used.
            let found = try await report(on: opened.subject, to: nil)
            return try self.document(of: opened.link, action, found.refusal)
        }
    }

    /// Opens the link with this ID, if it leads to one of `items` and the manager may list it.
    private func link(
        _ id: String, to items: [ItemNumber], _ drive: BucketName, _ manager: Subject,
        _ deadline: Instant
    ) async throws -> DriveAccess.OpenedShareLink? {
        for item in items.reversed() {
            let query = ShareLinksQuery(to: ItemPath(from: item), in: drive, for: manager)
            let links = try await self.cluster.query(query, deadline: deadline).found
            guard let link = links?.first(where: { $0.token.id == id }) else { continue }
            do {
                return try await self.drives.link(
                    link.token, in: drive.slot, address: "", deadline: deadline)
            } catch Denial.ended(_, _, let end) where end != .expired && self.inquirer != nil {
                // The true reason would tell a user the state of the creator's account.
                throw Denial.link(.creatorLostRole)
            }
        }
        return nil
    }

    private func document(of link: ShareLink, _ action: DriveAction, _ refusal: DriveRefusal?)
        throws -> Answer
    {
        if action == .read, refusal == nil, link.isUsedUp { throw Denial.link(.usedUp) }
        // A link's page has no request for anything else, whatever its role.
        guard action != .delete, action != .share else {
            return self.document(false, "a link's visitors can neither delete nor share")
        }
        var details = link.password == nil ? [] : ["visitors need the link's password"]
        if let refusal { details.append(action.requirement(after: refusal)) }
        let item = "\(link.item.drive):\(link.item.number)"
        let reason = "\(link.creator)'s link gives the \(link.options.role) role on \(item)"
        return self.document(refusal == nil, reason, details)
    }
}

extension DriveAction {
    fileprivate func requirement(after refusal: DriveRefusal) -> String {
        guard refusal == .forbidden || refusal == .noSuchItem else { return refusal.description }
        return switch self {
        case .read: "reading needs the viewer role, on an item that isn't in the trash"
        case .upload: "uploading needs the uploader or editor role"
        case .write: "writing needs the editor role"
        case .delete: "deleting needs the editor role on the folder that contains the item"
        case .share:
            "sharing needs the manager role, except for links where a team lets its editors"
        }
    }
}

extension S3Action {
    fileprivate var title: String {
        self.rawValue.prefix(1).uppercased() + self.rawValue.dropFirst()
    }
}
