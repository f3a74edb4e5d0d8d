import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import Signing

/// The S3 operations on a single object.
package enum ObjectOperations {
    /// Serves GetObject and HeadObject.
    static func get(_ object: ObjectName, _ request: S3Request) async throws -> Download? {
        var response = ObjectResponse()
        response.version = try request.query.version()
        response.includesVersion = true
        response.overrides = try ResponseOverrides.read(request.exchange.head.query)
        if request.query.contains("partNumber") { response.part = try request.query.partNumber() }
        response.includesChecksums =
            request.headers.text("x-amz-checksum-mode")?.uppercased() == "ENABLED"
        let permission = try request.granted
        // Otherwise anybody could make a link that serves a public object as HTML.
        guard request.principal != nil || response.overrides.isEmpty else {
            throw S3Refusal(.invalidRequest, "Anonymous requests can't override response headers")
        }
        do {
            let download = try await Download.find(
                HashedObject(object.key, in: object.bucket),
                of: request.stores.store(of: permission.bucket),
                as: response, under: permission, for: request.exchange)
            guard let download else { return nil }
            request.exchange.extendHeaders { $0.addControls(of: download.head, permission) }
            return download
        } catch {
            throw await self.addDeleteMarker(of: object, to: Refusal(of: error), request)
        }
    }

    /// Adds the delete marker that hides the object, if any, to a `NoSuchKey` error. Only versioned
    /// buckets have markers.
    private static func addDeleteMarker(
        of object: ObjectName, to refusal: Refusal, _ request: S3Request
    ) async -> Refusal {
        guard refusal.kind == .noSuchKey else { return refusal }
        var refusal = refusal
        do {
            let known = try await request.access.buckets.cachedBucket(
                object.bucket, deadline: request.deadline)
            guard known.versioning != .never else { return refusal }
            refusal.deleteMarker = try await request.access.deleteMarker(
                hiding: object.key, in: object.bucket, deadline: request.deadline)
        } catch {
            // The error is still correct without the marker.
        }
        return refusal
    }

    static func put(_ object: ObjectName, _ request: S3Request) async throws {
        if request.headers.contains("x-amz-copy-source") {
            return try await CopyOperations.copyObject(to: object, request)
        }
        let controls = try ObjectControls(request.headers, at: request.now)
        // An upload is authorized here, because the decision depends on the controls that it sets.
        try await request.authorize(
            .putObject, object.key, in: object.bucket, setting: controls, as: .start)
        let put = try request.put()
        let body = request.body(put.form)
        let stored: StoredObject
        do {
            stored = try await request.store(of: object.bucket).put(
                object.key, in: object.bucket, body, put.options, on: request.exchange.loop,
                deadline: request.deadline)
        } catch AccessError.bodyMismatch(.sha256) { throw put.wrongSHA256 }
        var headers = request.exchange.makeHeaders()
        headers.add(etag: stored.etag)
        if let hash = stored.sha256 { headers.addChecked("x-holdfast-sha256", Hex.encode(hash)) }
        headers.add(version: stored.version)
        stored.checksums.add(to: &headers)
        headers.addExpiration(
            size: stored.sizeBytes, tags: controls.tags, created: stored.modified,
            try request.granted)
        await request.exchange.respond(.ok, headers)
    }

    /// Conditions apply only to the current version.
    static let versionWithCondition = S3Refusal(
        .notImplemented, "Conditional deletion of a version is not implemented")

    /// The unimplemented conditions of DeleteObject. Ignoring one could delete an object that the
    /// client wants to keep.
    private static let unknownConditions: [StaticString] = [
        "x-amz-if-match-last-modified-time", "x-amz-if-match-size",
    ]

    static func delete(_ object: ObjectName, _ request: S3Request) async throws {
        for name in self.unknownConditions where request.headers.nonEmptyText(name) != nil {
            throw S3Refusal.notImplemented(header: name)
        }
        let precondition = try ObjectPrecondition(request.headers)
        var headers = request.exchange.makeHeaders()
        if let version = try request.query.version() {
            guard precondition == .none else { throw self.versionWithCondition }
            let permission = try request.granted
            let bypasses = try await request.bypasses(for: [permission])[0]
            let bucket = permission.bucket
            let entries = bypasses ? request.changes.bypassEntries(of: object.key, in: bucket) : []
            let wasMarker = try await request.access.delete(
                version, of: object.key, in: object.bucket, bypassesGovernance: bypasses,
                audit: entries.first, deadline: request.deadline)
            headers.add(version)
            if wasMarker { headers.addChecked("x-amz-delete-marker", "true") }
        } else {
            let deletion = try await request.store(of: object.bucket).delete(
                object.key, in: object.bucket, precondition: precondition,
                deadline: request.deadline)
            if case .hidden(let marker) = deletion { headers.add(deleteMarker: marker) }
        }
        await request.exchange.respond(.noContent, headers)
    }
}

extension HeaderBlock {
    /// Describes a version's tags, lock and expiry, as far as the requester may see them.
    fileprivate mutating func addControls(of head: ObjectHead, _ permission: Permission) {
        let controls = head.attributes.controls
        if !controls.tags.isEmpty, permission.allows(.getObjectTagging, on: head) {
            self.add("x-amz-tagging-count", number: controls.tags.count)
        }
        if let retention = controls.retention, permission.allows(.getObjectRetention, on: head) {
            self.addChecked("x-amz-object-lock-mode", retention.mode.name)
            self.addChecked("x-amz-object-lock-retain-until-date", ISOTime.text(retention.until))
        }
        if let isOn = controls.hasLegalHold, permission.allows(.getObjectLegalHold, on: head) {
            self.addChecked("x-amz-object-lock-legal-hold", isOn ? "ON" : "OFF")
        }
        self.addExpiration(size: head.size, tags: controls.tags, created: head.modified, permission)
    }

    fileprivate mutating func addExpiration(
        size: UInt64, tags: [ObjectTag], created: Timestamp, _ permission: Permission
    ) {
        guard let rules = permission.bucket.settings.lifecycle, let key = permission.request.key,
            permission.request.version == nil,
            let (date, rule) = rules.expiry(of: key, size: size, tags: tags, created: created)
        else { return }
        let id = String(repairing: PercentCoding.encode(Array(rule.utf8)))
        self.addChecked(
            "x-amz-expiration", #"expiry-date="\#(HTTPDate.text(date))", rule-id="\#(id)""#)
    }
}
