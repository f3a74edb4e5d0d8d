import Catalog
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// Translates S3's headers and parameters for `BucketAuthorizer`.
///
/// A policy's conditions are tested against the values collected here, so each must be the one that
/// the operation will really use. For example, if a listing is allowed only with the prefix
/// `home/anna/`, the prefix comes from the parsed `ListSelection` that is then run.
extension S3Request {
    /// The permission for the target. It throws 403 if there is none yet.
    var granted: Permission {
        get throws {
            guard let permission else { throw Denial.failed("the request names nothing") }
            return permission
        }
    }

    /// The owner of the target's bucket.
    var owner: OwnerID { get throws { try self.granted.bucket.owner } }

    var changes: BucketChanges {
        BucketChanges(
            authorizer: self.authorizer, directory: self.directory, principal: self.principal,
            exchange: self.exchange)
    }

    var bypassesGovernance: Bool {
        self.headers.text("x-amz-bypass-governance-retention")?.lowercased() == "true"
    }

    /// Requires an action on the request's target, and those that its headers imply.
    ///
    /// - Parameters:
    ///   - controls: What the request sets, which the bucket and the administrators must allow too.
    ///   - form: The headers that a form's fields stand for.
    func authorize(
        _ action: S3Action, _ key: ObjectKey? = nil, in bucket: BucketName,
        setting controls: ObjectControls = ObjectControls(),
        as step: AccessRequest.UploadStep? = nil, form: Headers? = nil
    ) async throws {
        let headers = form ?? self.headers
        var request = AccessRequest(
            action, key, version: key == nil ? nil : try self.query.version())
        request.requested = controls
        request.uploadStep = step
        // An upload that sets tags, an ACL or a lock needs the permission to set them afterwards
        // too. Otherwise `s3:PutObject` alone would suffice to publish an object.
        var others = step == .start ? controls.actions : []
        if action == .getObjectAttributes { others.append(.getObject) }
        if self.bypassesGovernance, action == .putObjectRetention {
            others.append(.bypassGovernanceRetention)
        }
        // A header counts only for the operations that act on it. Otherwise a client could meet a
        // policy's condition by sending a header that has no effect.
        if action == .listBucket { request.values[.prefix] = "" }
        if action == .putObject || action == .deleteObject {
            request.precondition = try ObjectPrecondition(headers)
        }
        if step == .start || action == .putObjectAcl || action == .putBucketAcl {
            request.values[.acl] = headers.nonEmptyText("x-amz-acl")
        }
        if step == .start {
            request.values[.encryption] = headers.nonEmptyText("x-amz-server-side-encryption")
        }
        if action == .putObject, headers.contains("x-amz-copy-source") {
            let source = try CopyRequest.source(headers).name
            request.values[.copySource] = "\(source.bucket)/\(source.key)"
            if step == .start {
                let replaces = try CopyRequest.replaces("x-amz-metadata-directive", headers)
                request.values[.metadataDirective] = replaces ? "REPLACE" : "COPY"
                if !headers.contains("x-amz-metadata-directive") {
                    request.omitted = [.metadataDirective]
                }
            }
        }
        try await self.require(request, and: others, in: bucket, headers)
        try await self.changes.check(controls, in: self.granted.bucket)
    }

    /// Requires the permission for a listing, with the values that it will be run with.
    func authorize(_ action: S3Action, of selection: ListSelection, in bucket: BucketName)
        async throws
    {
        var request = AccessRequest(action)
        request.values[.prefix] = ObjectKey(utf8: selection.prefix)?.description ?? ""
        request.values[.delimiter] = ObjectKey(utf8: selection.delimiter)?.description
        request.values[.maxKeys] = "\(selection.limit)"
        if !selection.statesLimit { request.omitted = [.maxKeys] }
        try await self.require(request, in: bucket, self.headers)
    }

    /// Throws 404 for a denied read if the key is missing from a `public-read` bucket that the
    /// requester may list. A missing object has no ACL that could allow the read.
    func revealAbsence(of key: ObjectKey, in name: BucketName) async throws {
        let bucket = try await self.access.buckets.cachedBucket(name, deadline: self.deadline)
        guard bucket.settings.isListable, !self.query.contains("versionId") else { return }
        do {
            _ = try await self.access.head(
                HashedObject(key, in: name), version: nil, deadline: self.deadline)
        } catch AccessError.noSuchKey, AccessError.isDeleteMarker {
            var list = AccessRequest(.listBucket)
            list.values[.prefix] = key.description
            // Without the permission to list, this throws 403, which hides that the key is missing.
            try await self.require(list, in: name, self.headers)
            throw Refusal(.noSuchKey)
        }
    }

    private func require(
        _ request: AccessRequest, and others: [S3Action] = [], in bucket: BucketName,
        _ headers: Headers
    ) async throws {
        let permission = try await self.authorizer.authorize(
            self.principal, request, and: others, in: bucket, for: self.exchange)
        self.permission = permission
        try permission.checkOwner(headers.nonEmptyText("x-amz-expected-bucket-owner"))
    }

    /// Returns which deletions bypass governance retention. Tools ask for that with every deletion,
    /// so without permission it is only ignored.
    func bypasses(for deletions: [Permission]) async throws -> [Bool] {
        let bucket = try self.granted.bucket
        var bypasses = deletions.map { _ in false }
        guard self.bypassesGovernance, bucket.settings.objectLock != nil else { return bypasses }
        // Retention protects versions. A deletion without a version ID only adds a delete marker.
        let places = deletions.indices.filter {
            deletions[$0].isGranted && deletions[$0].request.version != nil
        }
        if places.isEmpty { return bypasses }
        let all = try await self.authorizer.decide(
            places.map { deletions[$0].request.with(.bypassGovernanceRetention) },
            of: self.principal, in: bucket.name, for: self.exchange)
        for (place, bypass) in zip(places, all) {
            bypasses[place] = bypass.isGranted
        }
        return bypasses
    }

    /// Returns the requested version of the target, once the permission has proved to cover it.
    func head(of object: ObjectName) async throws -> ObjectHead {
        let head = try await self.store(of: object.bucket).head(
            HashedObject(object.key, in: object.bucket), version: self.query.version(),
            age: .current, on: self.exchange.loop, deadline: self.deadline)
        try self.granted.check(head)
        return head
    }

    /// Returns the current settings of the target's bucket.
    func settings() async throws -> BucketSettings {
        let bucket = try await self.bucket(self.granted.bucket.name).read()
        // The name may have passed to another owner since the request was authorized.
        guard try bucket.owner == self.owner else { throw try self.granted.denied(by: .otherOwner) }
        return bucket.settings
    }

    /// Changes a setting of the target's bucket, and responds.
    func configure(_ change: ConfigureBucket.Change, _ status: Status = .ok) async throws {
        try await self.changes.apply(change, to: self.granted.bucket)
        await self.respond(status)
    }

    /// Changes the requested version of the target, and responds.
    func change(_ object: ObjectName, _ change: ChangeObject.Change, _ status: Status = .ok)
        async throws
    {
        let (head, bucket) = (try await self.head(of: object), try self.granted.bucket)
        // In a drive, only the values that every file has get this far.
        if !bucket.isDrive {
            try await self.changes.apply(change, to: object.key, head.version, in: bucket)
        }
        self.exchange.extendHeaders { $0.add(version: head.version) }
        await self.respond(status)
    }
}

extension Permission {
    /// Throws 403 if the client expects the bucket to have another owner.
    func checkOwner(_ expected: String?) throws {
        guard let expected, expected != self.bucket.owner.text else { return }
        throw Refusal(self.denied(by: .otherOwner), "The bucket does not belong to \(expected)")
    }

    /// Replaces an error that says that the object doesn't exist, unless the requester may list it.
    func concealing(_ error: any Error) -> any Error {
        let refusal = Refusal(of: error)
        guard [.noSuchKey, .noSuchVersion].contains(refusal.kind) || refusal.deleteMarker != nil
        else { return error }
        var list = self.request.with(.listBucket)
        list.values = [.prefix: list.key?.description ?? ""]
        list.key = nil
        list.version = nil
        return self.permissions.decide(list).denial == nil
            ? error : self.denied(by: .missingAndUnlistable)
    }
}

extension ObjectControls {
    /// Parses the tags, ACL and lock that an upload's headers give its object.
    init(_ headers: Headers, at now: Timestamp) throws {
        self.init(
            tags: try TagSet(header: headers.combined("x-amz-tagging") ?? []).tags,
            isPublic: try ACLOperations.isPublic(headers))
        try self.readLock(headers, at: now)
    }

    /// What an upload needs for them, besides `s3:PutObject`.
    fileprivate var actions: [S3Action] {
        var actions: [S3Action] = []
        if !self.tags.isEmpty { actions.append(.putObjectTagging) }
        if self.isPublic { actions.append(.putObjectAcl) }
        if self.retention != nil { actions.append(.putObjectRetention) }
        if self.hasLegalHold == true { actions.append(.putObjectLegalHold) }
        return actions
    }
}
