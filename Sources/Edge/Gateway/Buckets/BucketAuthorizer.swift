import Catalog
import ClusterClient
import DriveAccess
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// Authorizes operations on buckets, for the S3 and signed URL APIs. The APIs for drives don't use
/// it, because the drive's group checks each of their operations.
package struct BucketAuthorizer: Sendable {
    /// Returns a bucket's permissions, as fresh as a revocation must be.
    package typealias Source =
        @Sendable (BucketName, _ deadline: Instant) async throws -> BucketPermissions

    /// Under a policy, more decisions than this are made off the event loop.
    private static let maxDecisionsOnLoop = 5
    /// So many decisions of a batch share a budget, and a turn on a compute thread.
    private static let decisionsPerTurn = 16

    let access: ObjectAccess
    private let source: Source
    /// The edge's leases, or `nil` if the authorizer only explains.
    private let leases: LeaseTable?

    /// - Parameter source: By default the edge's cache of buckets.
    init(_ access: ObjectAccess, leases: LeaseTable?, source: Source? = nil) {
        (self.access, self.leases) = (access, leases)
        self.source = source ?? { try await access.buckets.open($0, deadline: $1).permissions }
    }

    /// Returns an authorizer that takes the buckets' permissions from another source.
    package func reading(from source: @escaping Source) -> BucketAuthorizer {
        BucketAuthorizer(self.access, leases: self.leases, source: source)
    }

    /// Makes a revocation that a request has committed take effect at this edge at once. Other
    /// edges wait for the invalidation.
    package func accessChanged(in bucket: BucketName) { self.leases?.drop(in: bucket) }

    /// Requires that a request is allowed, now and for as long as it runs.
    ///
    /// - Parameters:
    ///   - principal: The sender, or `nil` if the request is anonymous.
    ///   - others: Further actions that it needs on the same resource.
    /// - Throws: 403 if it isn't allowed, or 404 if the bucket doesn't exist.
    @discardableResult
    package func authorize(
        _ principal: Principal?, _ request: AccessRequest, and others: [S3Action] = [],
        in bucket: BucketName, for exchange: APIExchange
    ) async throws -> Permission {
        let all = try await self.decide(
            [request] + others.map(request.with), of: principal, in: bucket, for: exchange)
        for permission in all where !permission.isGranted {
            if permission.permissions.dependsOnClient { exchange.referToEdge() }
            try permission.require()
        }
        return all[0]
    }

    /// Decides several requests. The exchange is stopped if a granted one is denied later.
    ///
    /// - Throws: `AccessError.noSuchBucket`; 403 if the link rules forbid a presigned URL into a
    ///   drive; or an error that becomes 503 if no decision is possible now.
    package func decide(
        _ requests: [AccessRequest], of principal: Principal?, in name: BucketName,
        for exchange: APIExchange
    ) async throws -> [Permission] {
        let permissions = try await self.source(name, exchange.deadline)
        if permissions.bucket.isDrive, let expires = principal?.presignedUntil {
            let check: Authorization.Check = { [access] in
                try await access.checkLinkRules(forURLUntil: expires, deadline: $0.deadline)
            }
            try await check(exchange.lookups)
            exchange.authorization.require(check)
        }
        // A condition may read the time or the client, and every read of a drive is audited.
        if permissions.hasConditions || permissions.bucket.isDrive {
            Basis.current?.noteUntracked()
        }
        let isOwner = principal?.owner == permissions.bucket.owner
        // Created before the queries, so that the subject ages while they wait.
        let subject =
            isOwner ? nil : principal?.subject(at: "").map { LiveSubject($0, self.access) }
        let client = exchange.trustedClient
        let complete = requests.map {
            var request = $0.sent(by: principal)
            request.client = client
            return request
        }
        let tenant = TenantContext.current.tenant
        let all = try await self.decide(
            complete, by: permissions, subject, tenant, exchange.deadline)
        let granted = all.filter(\.isGranted)
        guard let first = granted.first else { return all }
        if principal == nil {
            exchange.charge(.visitor(of: permissions.bucket.owner.text, link: name.text))
        }
        let requests = granted.map(\.request)
        exchange.authorization.require { lookups in
            let deadline = lookups.deadline
            do {
                let current = try await self.source(name, deadline)
                let lacksTags = requests.dropFirst().contains {
                    $0.existing == nil && current.needsObject(for: $0)
                }
                // Each deletion in flight repeats this check, so one key stands for a batch.
                if requests.count > Self.maxDecisionsOnLoop, !lacksTags {
                    let sample = try await self.decide(
                        [first.request], by: current, subject, tenant, deadline)[0]
                    try sample.require()
                    if current.decidesAlike(sample.request, as: first.request, by: permissions) {
                        return
                    }
                }
                let all = try await self.decide(requests, by: current, subject, tenant, deadline)
                for permission in all { try permission.require() }
            } catch AccessError.noSuchBucket {
                guard isOwner else { throw Denial.failed("the bucket was deleted") }
            }
        }
        return all
    }

    /// Decides a request that nobody has sent, for `AccessExplainer`.
    func preview(
        _ request: AccessRequest, of principal: Principal?, by permissions: BucketPermissions,
        deadline: Instant
    ) async throws -> Permission {
        // A live subject would bring back the teams that the explainer has left out.
        let subject = permissions.bucket.isDrive ? principal?.subject(at: "") : nil
        return try await self.decide(
            [request.sent(by: principal)], by: permissions,
            subject.map { LiveSubject($0, self.access) }, TenantContext.current.tenant, deadline)[0]
    }

    /// Looks up what `BucketPermissions.decide` turns out to need.
    private func decide(
        _ requests: [AccessRequest], by permissions: BucketPermissions, _ live: LiveSubject?,
        _ tenant: Tenant, _ deadline: Instant
    ) async throws -> [Permission] {
        let subject = try await live?.current(deadline: deadline)
        let bucket = permissions.bucket
        // The operator's process only explains, and doesn't follow the cluster's clocks.
        if permissions.hasConditions,
            self.access.metadata.cluster.node != CommandProposer.operatorNode
        {
            try self.access.metadata.cluster.clock.requireSynchronized()
        }
        var role: DriveRole?
        if bucket.isDrive, let subject {
            let query = DriveQuery(bucket.name, for: subject)
            role = try await self.access.metadata.query(query, deadline: deadline).found?.role
        }
        var complete: [AccessRequest] = []
        for var request in requests {
            request.time = self.access.environment.wallClock
            if let subject { request.teams = subject.teams }
            // A repeated check reads the object's tags and ACL anew, since they may have changed. A
            // bypass of retention keeps them: otherwise a batch of deletions would lose its
            // permission with the objects that it deletes.
            if request.action != .bypassGovernanceRetention {
                request.existing = nil
            }
            if request.existing == nil, permissions.needsObject(for: request) {
                request.existing = try await self.controls(for: request, in: bucket.name, deadline)
            }
            complete.append(request)
        }
        let decisions =
            complete.count > Self.maxDecisionsOnLoop && bucket.settings.policy != nil
            ? try await self.decideInTurns(complete, by: permissions, tenant, deadline)
            : complete.map { permissions.decide($0) }
        var all: [Permission] = []
        for (var request, decision) in zip(complete, decisions) {
            var denial = decision.denial
            if case .needsRole(let needed) = decision {
                if role.map({ $0 < needed }) ?? true { denial = .needsRole(needed) }
            } else if denial == nil, request.user != bucket.owner {
                request.allowsPublicAccess = try await self.allowsPublicAccess(deadline: deadline)
                if decision != .allowed, !request.allowsPublicAccess { denial = .linkRules }
                if try await !self.access.buckets.isActive(bucket.owner, deadline: deadline) {
                    denial = .ownerInactive
                }
            }
            all.append(Permission(permissions: permissions, request: request, denial: denial))
        }
        return all
    }

    /// Decides a batch on a compute thread, at the tenant's cost even in a revocation check. Each
    /// key adds the budget that it would have alone. Once that runs out, the rest is denied.
    private func decideInTurns(
        _ requests: [AccessRequest], by permissions: BucketPermissions, _ tenant: Tenant,
        _ deadline: Instant
    ) async throws -> [BucketPermissions.Decision] {
        let environment = self.access.environment
        var all: [BucketPermissions.Decision] = []
        for batch in requests.batches(of: Self.decisionsPerTurn) {
            guard environment.now < deadline else {
                throw AccessError.unavailable("the bucket's policy took too long to evaluate")
            }
            let evaluate: @Sendable () -> ([BucketPermissions.Decision], Bool) = {
                var budget = MatchBudget(steps: batch.count * MatchBudget.defaultSteps)
                let decisions = batch.map { permissions.decide($0, within: &budget) }
                return (decisions, budget.isExhausted)
            }
            let (decisions, isExhausted) = await TenantContext(tenant).run {
                await environment.blocking(.compute, evaluate)
            }
            all += decisions
            if isExhausted { break }
        }
        return requests.indices.map { $0 < all.count ? all[$0] : .denied(.policyTooComplex) }
    }

    private func controls(for request: AccessRequest, in bucket: BucketName, _ deadline: Instant)
        async throws -> ObjectControls?
    {
        guard let key = request.key else { return nil }
        do {
            return try await self.access.head(
                HashedObject(key, in: bucket), version: request.version, deadline: deadline
            ).attributes.controls
        } catch AccessError.noSuchKey, AccessError.noSuchVersion, AccessError.isDeleteMarker {
            return nil
        }
    }

    /// Returns whether the rules for links allow access without an account or a password.
    ///
    /// - Throws: `ClusterError` if metadata is unavailable.
    package func allowsPublicAccess(deadline: Instant) async throws -> Bool {
        try await self.access.linkRules(deadline: deadline).violation(hasPassword: false) == nil
    }

    /// Checks that a principal may create a bucket.
    ///
    /// An existing name always passes. Tools such as rclone try to create a bucket before writing
    /// to it, and rely on the response that it already exists.
    ///
    /// - Throws: 403 if the user lacks the permission.
    package func authorizeCreation(
        of name: BucketName, by principal: Principal, deadline: Instant
    ) async throws {
        guard principal.accessKey?.id.isFromOperator != true,
            let user = UserName(principal.owner.text)
        else { return }
        var refusal = Refusal(
            .setting("may_create_buckets"), "Ask an administrator for permission to create buckets")
        let metadata = self.access.metadata
        // Only an operator can create a key for an owner without an account.
        guard
            let account = try await metadata.query(UserQuery(user), deadline: deadline).found,
            !account.mayCreateBuckets
        else { return }
        if account.isAdministrator {
            // An access key was created after a recent sign-in.
            guard let token = principal.session else { return }
            let query = UserSessionQuery(token, in: user.slot)
            let found = try await metadata.query(query, deadline: deadline).found
            let now = self.access.metadata.cluster.clock.time
            if found?.session.isRecentlyAuthenticated(at: now) == true { return }
            refusal = .reauthenticationRequired
        }
        if try await metadata.query(BucketQuery(name), deadline: deadline).found != nil {
            return
        }
        throw refusal
    }

    /// Returns the drive whose quota a new bucket will share, or `nil` if its owner has none.
    ///
    /// - Throws: `AccessError.itemQuotaExceeded` if the quota allows no further bucket.
    package func drive(
        charging name: BucketName, ownedBy owner: OwnerID, deadline: Instant
    ) async throws -> DriveUsage? {
        guard let user = UserName(owner.text) else { return nil }
        let drive = try await self.access.metadata.cluster.ownDrive(of: user, deadline: deadline)
        guard let limit = drive?.maxBuckets else { return drive }
        let buckets = try await self.access.buckets.listBuckets(of: owner, deadline: deadline)
        guard buckets.count(where: { !$0.isDrive && $0.name != name }) < limit else {
            throw AccessError.itemQuotaExceeded("Your quota allows at most \(limit) buckets")
        }
        return drive
    }
}

extension AccessRequest {
    fileprivate func sent(by principal: Principal?) -> AccessRequest {
        var request = self
        request.user = principal?.owner
        request.scope = principal?.scope
        request.teams = principal?.teams ?? []
        return request
    }
}
