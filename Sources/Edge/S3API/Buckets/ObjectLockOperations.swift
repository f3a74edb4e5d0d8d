import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// A bucket's default retention, and the retention and legal hold of its versions (Amazon S3,
/// "Locking objects with Object Lock").
enum ObjectLockOperations {
    static func get(_: BucketName, _ request: S3Request) async throws {
        guard let lock = try await request.settings().objectLock else {
            throw S3Refusal(.noSuchBucketLock)
        }
        await request.respond("ObjectLockConfiguration") { xml in
            xml.element("ObjectLockEnabled", "Enabled")
            guard let rule = lock.defaultRetention else { return }
            xml.element("Rule") { xml in
                xml.element("DefaultRetention") { xml in
                    xml.element("Mode", rule.mode.name)
                    xml.element(rule.isInYears ? "Years" : "Days", rule.count)
                }
            }
        }
    }

    static func put(_: BucketName, _ request: S3Request) async throws {
        let root = try await request.document("ObjectLockConfiguration")
        try root.allow("ObjectLockEnabled", "Rule")
        try root.first("Rule")?.allow("DefaultRetention")
        _ = try root.required("ObjectLockEnabled") { $0 == "Enabled" ? $0 : nil }
        var lock = ObjectLockConfiguration()
        if let rule = root.first("Rule")?.first("DefaultRetention") {
            let unit = rule.first("Years") == nil ? "Days" : "Years"
            try rule.allow("Mode", unit)
            let mode = try rule.required("Mode", ObjectRetention.Mode.named)
            guard let count = UInt16(try rule.required(unit) { $0 }), count > 0 else {
                throw S3Refusal(.invalidRetentionPeriod)
            }
            lock.defaultRetention = .init(mode: mode, count: count, isInYears: unit == "Years")
        }
        try await request.configure(.objectLock(lock))
    }

    static func getRetention(_ object: ObjectName, _ request: S3Request) async throws {
        let retention = try await self.read(\.retention, of: object, request)
        await request.respond("Retention") { xml in
            xml.element("Mode", retention.mode.name)
            xml.element("RetainUntilDate", ISOTime.text(retention.until))
        }
    }

    static func putRetention(_ object: ObjectName, _ request: S3Request) async throws {
        let root = try await request.document("Retention")
        try root.allow("Mode", "RetainUntilDate")
        var controls = ObjectControls()
        if !root.children.isEmpty {
            controls.retention = try ObjectRetention(
                root.required("Mode", ObjectRetention.Mode.named), since: request.now,
                until: root.required("RetainUntilDate", ISOTime.timestamp))
        }
        // Policies can test the requested retention, which is in the body. So unlike the other
        // operations here, this one isn't authorized by its route.
        try await request.authorize(
            .putObjectRetention, object.key, in: object.bucket, setting: controls)
        try await request.change(
            object, .retention(controls.retention, bypassesGovernance: request.bypassesGovernance))
    }

    static func getLegalHold(_ object: ObjectName, _ request: S3Request) async throws {
        let isOn = try await self.read(\.hasLegalHold, of: object, request)
        await request.respond("LegalHold") { $0.element("Status", isOn ? "ON" : "OFF") }
    }

    static func putLegalHold(_ object: ObjectName, _ request: S3Request) async throws {
        let isOn = try await request.document("LegalHold").required("Status") {
            ["ON": true, "OFF": false][$0]
        }
        try await request.changes.check(
            ObjectControls(hasLegalHold: isOn), in: request.granted.bucket)
        try await request.change(object, .legalHold(isOn))
    }

    private static func read<Value>(
        _ field: (ObjectControls) -> Value?, of object: ObjectName, _ request: S3Request
    ) async throws -> Value {
        if let value = field(try await request.head(of: object).attributes.controls) {
            return value
        }
        // The error tells a bucket without Object Lock from a version without this setting.
        guard try await request.settings().objectLock != nil else {
            throw BucketRefusal.lockNotEnabled
        }
        throw S3Refusal(.noSuchObjectLock)
    }
}

extension ObjectRetention.Mode {
    fileprivate static func named(_ name: String) -> Self? {
        Self.allCases.first { $0.name == name }
    }
}

extension ObjectControls {
    /// Parses the `x-amz-object-lock-…` headers of an upload.
    mutating func readLock(_ headers: Headers, at now: Timestamp) throws {
        if let hold = headers.nonEmptyText("x-amz-object-lock-legal-hold"), hold != "OFF" {
            guard hold == "ON" else {
                throw S3Refusal(.invalidArgument, "A legal hold must be ON or OFF")
            }
            self.hasLegalHold = true
        }
        let mode = headers.nonEmptyText("x-amz-object-lock-mode")
        let date = headers.nonEmptyText("x-amz-object-lock-retain-until-date")
        guard mode != nil || date != nil else { return }
        guard let mode = mode.flatMap(ObjectRetention.Mode.named),
            let until = date.flatMap(ISOTime.timestamp)
        else {
            throw S3Refusal(
                .invalidArgument, "A retention needs GOVERNANCE or COMPLIANCE, and an ISO 8601 date"
            )
        }
        self.retention = ObjectRetention(mode, since: now, until: until)
    }
}
