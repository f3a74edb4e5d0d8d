import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

enum DeleteObjectsOperation {
    /// The maximum number of concurrent deletions per request.
    private static let deletesInFlight = 16

    static func delete(_ bucket: BucketName, _ request: S3Request) async throws {
        // A stranger's document isn't worth parsing unless a policy could allow it.
        if request.principal == nil,
            try await !request.access.buckets.open(bucket, deadline: request.deadline).permissions
                .mayLetStrangersDelete
        {
            throw Denial.bucket(bucket, .deleteObject, .nothingAllows)
        }
        let document = try await request.document(limitBytes: DeleteDocument.limitBytes) {
            try DeleteDocument($0)
        }
        let outcomes = try await self.delete(document.items, in: bucket, request)
        for case .refused(let refused) in outcomes {
            request.exchange.noteRefusedEntry(refused.refusal)
        }
        try await request.respond("DeleteResult", each: zip(document.items, outcomes)) {
            pair, xml in
            xml.outcome(pair.1, of: pair.0, isQuiet: document.isQuiet)
        }
    }

    /// Deletes the items and returns their outcomes in the same order.
    private static func delete(
        _ items: [DeleteDocument.Item], in bucket: BucketName, _ request: S3Request
    ) async throws -> [ItemDeletion] {
        let wanted = items.map { item in
            var access = AccessRequest(
                .deleteObject, item.object, version: item.version.flatMap { VersionName($0) })
            access.precondition = item.precondition
            return access
        }
        let all = try await request.authorizer.decide(
            wanted, of: request.principal, in: bucket, for: request.exchange)
        request.permission = all.first(where: \.isGranted)
        if request.permission == nil { try all.first?.require() }
        try request.granted.checkOwner(request.headers.nonEmptyText("x-amz-expected-bucket-owner"))
        let (stores, deadline) = (request.stores, request.deadline)
        let bypasses = try await request.bypasses(for: all)
        let entries = try self.auditEntries(for: items, bypasses: bypasses, request)
        let results = await items.indices.concurrentResults(limit: self.deletesInFlight) {
            try all[$0].require()
            return try await self.delete(
                items[$0], bypasses: bypasses[$0], audit: entries[$0], in: bucket, of: stores,
                by: deadline)
        }
        return results.map { result in
            do { return try result.get() } catch { return .refused(S3Refusal(of: error)) }
        }
    }

    /// Returns the entry that each deletion records if it needs its bypass.
    private static func auditEntries(
        for items: [DeleteDocument.Item], bypasses: [Bool], _ request: S3Request
    ) throws -> [AuditEntry?] {
        let changes = request.changes
        let bucket = try request.granted.bucket
        return zip(items, bypasses).map { item, mayBypass in
            mayBypass ? changes.bypassEntries(of: item.object, in: bucket).first : nil
        }
    }

    private static func delete(
        _ item: DeleteDocument.Item, bypasses: Bool, audit: AuditEntry?, in bucket: BucketName,
        of stores: ObjectStores, by deadline: Instant
    ) async throws -> ItemDeletion {
        guard let key = item.object else { return .refused(S3Refusal(.keyTooLong)) }
        if let text = item.version {
            guard let version = VersionName(text) else {
                return .refused(S3Refusal(.noSuchVersion))
            }
            guard item.precondition == .none else {
                return .refused(ObjectOperations.versionWithCondition)
            }
            let wasMarker = try await stores.plain.delete(
                version, of: key, in: bucket, bypassesGovernance: bypasses, audit: audit,
                deadline: deadline)
            return .deleted(marker: wasMarker ? version : nil)
        }
        let deletion = try await stores.store(of: bucket, deadline: deadline).delete(
            key, in: bucket, precondition: item.precondition, deadline: deadline)
        guard case .hidden(let marker) = deletion else { return .deleted(marker: nil) }
        return .deleted(marker: VersionName(of: marker))
    }
}

/// The outcome for one key.
private enum ItemDeletion: Sendable {
    /// The object was deleted or didn't exist. `marker` is the delete marker that was created or
    /// removed.
    case deleted(marker: VersionName?)
    case refused(S3Refusal)
}

extension XMLWriter {
    /// How much of an invalid key or version is echoed. One may fill the whole request.
    private static let maxEchoBytes = 8 << 10

    fileprivate mutating func outcome(
        _ outcome: ItemDeletion, of item: DeleteDocument.Item, isQuiet: Bool
    ) {
        switch outcome {
        case .refused(let refusal):
            self.element("Error") { xml in
                xml.element("Key", item.key.prefix(bytes: Self.maxEchoBytes))
                if let version = item.version {
                    xml.element("VersionId", version.prefix(bytes: Self.maxEchoBytes))
                }
                xml.element("Code", refusal.code)
                xml.element("Message", refusal.message)
            }
        case .deleted(let marker) where !isQuiet:
            self.element("Deleted") { xml in
                xml.element("Key", item.key)
                if let version = item.version { xml.element("VersionId", version) }
                if let marker {
                    xml.element("DeleteMarker", true)
                    xml.element("DeleteMarkerVersionId", marker.text)
                }
            }
        case .deleted: break
        }
    }
}
