import Catalog
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// Lifecycle rules (Amazon S3, "Managing the lifecycle of objects").
enum LifecycleOperations {
    private static let documentLimitBytes = 1 << 20

    static func get(_: BucketName, _ request: S3Request) async throws {
        guard let rules = try await request.settings().lifecycle?.rules else {
            throw S3Refusal(.noSuchLifecycleConfiguration)
        }
        // Nothing is ever transitioned, but Terraform waits until it reads Amazon's default.
        request.exchange.extendHeaders {
            $0.addChecked(
                "x-amz-transition-default-minimum-object-size", "all_storage_classes_128K")
        }
        await request.respond(LifecycleDocument.text(rules))
    }

    static func put(_: BucketName, _ request: S3Request) async throws {
        let rules = try await request.document(
            limitBytes: self.documentLimitBytes, parse: LifecycleDocument.read)
        try await request.configure(.lifecycle(rules))
    }
}

/// The document of GetBucketLifecycleConfiguration and PutBucketLifecycleConfiguration.
///
/// Rules delete objects with nobody watching, and a rule without a filter applies to the whole
/// bucket. So every element is checked against a list of allowed children. For example, a filter
/// with `<prefix>logs/</prefix>` in the wrong case must be refused, not read as an empty one.
package enum LifecycleDocument {
    private static let day: Int64 = 86_400
    private static let elementsPerRule = 32

    /// Parses a configuration. It refuses whatever it doesn't know, since an ignored filter would
    /// select everything.
    package static func read(_ body: [UInt8]) throws -> [LifecycleRule] {
        let limit = LifecycleConfiguration.maxRules
        let root = try XMLElement.read(request: body, elementLimit: limit * Self.elementsPerRule)
        try root.allow(repeating: "Rule")
        guard root.name == "LifecycleConfiguration", (1...limit).contains(root.children.count)
        else { throw S3Refusal(.malformedXML) }
        var rules = try root.children.map(Self.rule)
        // IDs are optional. Deriving them from the body gives a repeated request the same rules.
        for index in rules.indices where rules[index].id.isEmpty {
            rules[index].id = "rule-\(index + 1)-" + String(CRC32C.of(body), radix: 16)
        }
        guard Set(rules.map(\.id)).count == rules.count,
            rules.allSatisfy({ $0.id.utf8.count <= LifecycleRule.maxIDBytes })
        else {
            throw S3Refusal(.invalidArgument, "Rule IDs must be unique, and at most 255 bytes long")
        }
        return rules
    }

    private static func rule(_ element: XMLElement) throws -> LifecycleRule {
        if element.children.contains(where: { $0.name.hasSuffix("Transition") }) {
            throw S3Refusal(.invalidStorageClass, "There are no storage classes to transition to")
        }
        try element.allow(
            "ID", "Status", element.first("Filter") == nil ? "Prefix" : "Filter", "Expiration",
            "NoncurrentVersionExpiration", "AbortIncompleteMultipartUpload")
        var rule = try LifecycleRule(
            id: element.first("ID")?.text ?? "", filter: Self.filter(of: element),
            expiration: element.first("Expiration").map(Self.expiration),
            isEnabled: element.required("Status") { ["Enabled": true, "Disabled": false][$0] })
        if let old = element.first("NoncurrentVersionExpiration") {
            try old.allow("NoncurrentDays", "NewerNoncurrentVersions")
            rule.keptVersions = try old.value("NewerNoncurrentVersions") { UInt8($0) } ?? 0
            guard rule.keptVersions <= LifecycleRule.maxKeptVersions else {
                throw S3Refusal(.invalidArgument, "NewerNoncurrentVersions must be at most 100")
            }
            // MinIO allows a number of versions without an age.
            let hasAge = rule.keptVersions == 0 || old.first("NoncurrentDays") != nil
            rule.noncurrentAge = hasAge ? try Self.age("NoncurrentDays", in: old) : .zero
        }
        if let uploads = element.first("AbortIncompleteMultipartUpload") {
            try uploads.allow("DaysAfterInitiation")
            rule.uploadAge = try Self.age("DaysAfterInitiation", in: uploads)
        }
        guard rule.expiration != nil || rule.noncurrentAge != nil || rule.uploadAge != nil else {
            throw S3Refusal(.invalidRequest, "A rule needs at least one action")
        }
        guard
            rule.filter.isByPrefixOnly
                || rule.uploadAge == nil && rule.expiration != .deleteMarkers(true)
        else {
            throw S3Refusal(.invalidRequest, "Uploads and delete markers have no tags or size")
        }
        return rule
    }

    private static func filter(of rule: XMLElement) throws -> LifecycleRule.Filter {
        var (filter, element) = (LifecycleRule.Filter(form: .rulePrefix), rule)
        if let outer = rule.first("Filter") {
            (filter.form, element) = outer.first("And").map { (.and, $0) } ?? (.filter, outer)
            // `<Filter>logs/</Filter>` has text but no condition, and would select every object.
            guard outer.children.count <= 1, (outer.text + element.text).allSatisfy(\.isWhitespace)
            else {
                throw S3Refusal(.malformedXML, "A Filter needs one condition, or several in And")
            }
            try element.allow(
                "Prefix", "ObjectSizeGreaterThan", "ObjectSizeLessThan", repeating: "Tag")
        }
        // A prefix with child elements instead of text would be empty, and match every key.
        try element.first("Prefix")?.allow()
        filter.prefix = try element.value("Prefix") {
            $0.utf8.count <= CatalogLimits.objectKeyBytes.upperBound ? Array($0.utf8) : nil
        }
        filter.tags = try TagSet(elements: element.all("Tag"), limit: ObjectControls.maxTags).tags
        filter.largerThan = try element.value("ObjectSizeGreaterThan") { UInt64($0) }
        filter.smallerThan = try element.value("ObjectSizeLessThan") { UInt64($0) }
        guard filter.largerThan ?? 0 < filter.smallerThan ?? .max else {
            throw S3Refusal(.invalidArgument, "The filter's range of sizes is empty")
        }
        return filter
    }

    private static func expiration(_ element: XMLElement) throws -> LifecycleRule.Expiration {
        let name = element.first("Date") == nil ? "Days" : "Date"
        try element.allow(name, "ExpiredObjectDeleteMarker")
        let markers = try element.value("ExpiredObjectDeleteMarker") { Bool($0.lowercased()) }
        if let markers, element.first(name) == nil { return .deleteMarkers(markers) }
        guard markers != true else {
            throw S3Refusal(.malformedXML, "ExpiredObjectDeleteMarker can't be used with \(name)")
        }
        guard let date = try element.value("Date", ISOTime.timestamp) else {
            return .age(try Self.age("Days", in: element))
        }
        // Some clients send the year 1 for a date that isn't set.
        guard date.seconds > 0, date.seconds % Self.day == 0 else {
            throw S3Refusal(.invalidArgument, "Date must be at midnight UTC, from 1971 to 2261")
        }
        return .date(date)
    }

    private static func age(_ name: String, in element: XMLElement) throws -> Duration {
        let days = try element.required(name) { Int($0) }
        guard (1...LifecycleRule.maxDays).contains(days) else {
            throw S3Refusal(.invalidArgument, "\(name) must be from 1 to \(LifecycleRule.maxDays)")
        }
        return .seconds(Self.day) * days
    }

    // MARK: Writing

    package static func text(_ rules: [LifecycleRule]) -> XMLWriter {
        XMLWriter(s3: "LifecycleConfiguration") { xml in
            for rule in rules { xml.element("Rule") { Self.write(rule, to: &$0) } }
        }
    }

    private static func write(_ rule: LifecycleRule, to xml: inout XMLWriter) {
        func days(_ age: Duration) -> Int64 { age.components.seconds / Self.day }
        func conditions(_ xml: inout XMLWriter) {
            if let prefix = rule.filter.prefix { xml.element("Prefix", utf8: prefix) }
            xml.tags(rule.filter.tags)
            if let size = rule.filter.largerThan { xml.element("ObjectSizeGreaterThan", size) }
            if let size = rule.filter.smallerThan { xml.element("ObjectSizeLessThan", size) }
        }
        xml.element("ID", rule.id)
        switch rule.filter.form {
        case .rulePrefix: conditions(&xml)
        case .filter: xml.element("Filter", conditions)
        case .and: xml.element("Filter") { $0.element("And", conditions) }
        }
        xml.element("Status", rule.isEnabled ? "Enabled" : "Disabled")
        switch rule.expiration {
        case .age(let age): xml.element("Expiration") { $0.element("Days", days(age)) }
        case .date(let date): xml.element("Expiration") { $0.element("Date", ISOTime.text(date)) }
        case .deleteMarkers(let flag):
            xml.element("Expiration") { $0.element("ExpiredObjectDeleteMarker", flag) }
        case nil: break
        }
        if let age = rule.noncurrentAge {
            xml.element("NoncurrentVersionExpiration") { xml in
                if age > .zero { xml.element("NoncurrentDays", days(age)) }
                if rule.keptVersions > 0 {
                    xml.element("NewerNoncurrentVersions", rule.keptVersions)
                }
            }
        }
        if let age = rule.uploadAge {
            xml.element("AbortIncompleteMultipartUpload") {
                $0.element("DaysAfterInitiation", days(age))
            }
        }
    }
}
