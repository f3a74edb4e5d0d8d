import Primitives
import Wire

/// Sends some of a bucket's events to a target (Amazon S3, "Event notifications"). It keeps the
/// client's spelling, since tools expect to read back what they put.
@Wire public struct EventRule: WireMessage, Equatable {
    public static let maxPerBucket = 100
    public static let maxNameBytes = 255
    public static let maxEvents = 32

    @Wire public struct Filter: WireMessage, Equatable {
        /// `prefix` or `suffix`, in any case.
        @Limit(6) public let name: String
        @Limit(CatalogLimits.objectKeyBytes.upperBound) public let value: String

        func selects(_ key: ObjectKey) -> Bool {
            self.name.lowercased() == "prefix"
                ? key.utf8.starts(with: self.value.utf8)
                : key.utf8.reversed().starts(with: self.value.utf8.reversed())
        }
    }

    @Limit(Self.maxNameBytes) public let id: String
    public let arn: TargetARN
    @Limit(Self.maxEvents) public let events: [BucketEvent.Kind]
    @Limit(2) public private(set) var filters: [Filter] = []
    /// Whether it was put as a `TopicConfiguration`, rather than a `QueueConfiguration`.
    public private(set) var isTopic: Bool = false

    func selects(_ kind: BucketEvent.Kind, of key: ObjectKey) -> Bool {
        self.events.contains { $0.includes(kind) } && self.filters.allSatisfy { $0.selects(key) }
    }
}

/// `arn:aws:sqs:REGION:ACCOUNT:NAME`, the same with `sns`, or `arn:minio:sqs:REGION:NAME:webhook`.
@Wire public struct TargetARN: WireMessage, Equatable {
    @Limit(EventRule.maxNameBytes) public let text: String
    @Limit(EventRule.maxNameBytes) let region: String
    public let target: EventTarget

    public init?(_ text: String) {
        let parts = text.utf8.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
            .map { String(repairing: $0) }
        guard text.utf8.count <= EventRule.maxNameBytes, parts.count == 6, parts[0] == "arn",
            ["sqs", "sns"].contains(parts[2]),
            parts[1] == "aws" || parts[1] == "minio" && parts[5] == "webhook",
            let target = EventTarget(parts[parts[1] == "aws" ? 5 : 4])
        else { return nil }
        (self.text, self.region, self.target) = (text, parts[3], target)
    }
}
