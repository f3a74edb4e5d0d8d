import Catalog
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// A bucket's notification configuration (Amazon S3, "Event notifications").
enum EventOperations {
    static func get(_: BucketName, _ request: S3Request) async throws {
        let rules = try await request.settings().eventRules
        await request.respond("NotificationConfiguration") { xml in
            for rule in rules {
                let name: StaticString = rule.isTopic ? "TopicConfiguration" : "QueueConfiguration"
                xml.element(name) { Self.write(rule, to: &$0) }
            }
        }
    }

    private static func write(_ rule: EventRule, to xml: inout XMLWriter) {
        xml.element("Id", rule.id)
        xml.element(named: rule.isTopic ? "Topic" : "Queue", rule.arn.text)
        for kind in rule.events { xml.element("Event", "s3:" + kind.name) }
        guard !rule.filters.isEmpty else { return }
        xml.element("Filter") { xml in
            xml.element("S3Key") { xml in
                for filter in rule.filters {
                    xml.element("FilterRule") { xml in
                        xml.element("Name", filter.name)
                        xml.element("Value", filter.value)
                    }
                }
            }
        }
    }

    static func put(_: BucketName, _ request: S3Request) async throws {
        let rules = try await request.document("NotificationConfiguration").children.map(Self.rule)
        guard rules.count <= EventRule.maxPerBucket, Set(rules.map(\.id)).count == rules.count,
            rules.allSatisfy({ $0.id.utf8.count <= EventRule.maxNameBytes })
        else {
            throw S3Refusal(
                .invalidArgument, "Put at most 100 configurations, with unique IDs up to 255 bytes")
        }
        try await request.configure(.events(rules))
    }

    private static func rule(_ element: XMLElement) throws -> EventRule {
        guard let type = ["Queue", "Topic"].first(where: { element.name == $0 + "Configuration" })
        else { throw S3Refusal(.invalidArgument, "\(element.name) is not supported") }
        try element.allow("Id", type, "Filter", repeating: "Event")
        guard let arn = TargetARN(element.first(type)?.text ?? "") else {
            throw S3Refusal(.invalidArgument, "\(type) must be arn:aws:sqs:REGION:ACCOUNT:TARGET")
        }
        let events = try element.all("Event").map(\.text).map { name in
            guard let kind = BucketEvent.Kind.allCases.first(where: { "s3:" + $0.name == name })
            else { throw S3Refusal(.invalidArgument, "The event \(name) is not supported") }
            return kind
        }
        guard (1...EventRule.maxEvents).contains(events.count) else {
            throw S3Refusal(.malformedXML)
        }
        let filters = try element.first("Filter").map(Self.filters) ?? []
        var id = element.first("Id")?.text ?? ""
        if id.isEmpty {
            // IDs are optional. A hash of the rule gives a repeated request the same ID.
            let text = XMLWriter.fragment { $0.element(element) }
            id = "rule-" + String(CRC32C.of(Array(text.utf8)), radix: 16)
        }
        return EventRule(
            id: id, arn: arn, events: events, filters: filters, isTopic: type == "Topic")
    }

    private static func filters(_ element: XMLElement) throws -> [EventRule.Filter] {
        try element.allow("S3Key")
        guard let list = element.first("S3Key") else { return [] }
        try list.allow(repeating: "FilterRule")
        var unused: Set = ["prefix", "suffix"]
        return try list.children.map { rule in
            try rule.allow("Name", "Value")
            guard let name = rule.first("Name")?.text, unused.remove(name.lowercased()) != nil,
                let value = rule.first("Value")?.text,
                value.utf8.count <= CatalogLimits.objectKeyBytes.upperBound
            else {
                throw S3Refusal(.invalidArgument, "A filter may have one prefix and one suffix")
            }
            return EventRule.Filter(name: name, value: value)
        }
    }
}
