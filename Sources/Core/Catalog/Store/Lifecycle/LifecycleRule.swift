import Primitives
import Wire

/// A rule that deletes objects, versions or uploads (Amazon S3, "Lifecycle configuration
/// elements"). An age of a day or more is rounded up to the next midnight in UTC.
@Wire public struct LifecycleRule: WireMessage, Equatable {
    public static let maxIDBytes = 255
    public static let maxDays = 36_500
    public static let maxKeptVersions: UInt8 = 100

    /// Selects the versions that meet all of its conditions.
    @Wire public struct Filter: WireMessage, Equatable {
        /// How the client wrote the filter. Tools expect to read back the same.
        public enum Form: UInt8, WireMessage {
            case filter = 0
            case and = 1
            case rulePrefix = 2
        }

        @Limit(CatalogLimits.objectKeyBytes.upperBound) public var prefix: [UInt8]?
        public var form: Form = .filter
        @Limit(ObjectControls.maxTags) public var tags: [ObjectTag] = []
        public var largerThan: UInt64?
        public var smallerThan: UInt64?

        /// Whether it can select delete markers and uploads, which have neither tags nor a size.
        public var isByPrefixOnly: Bool {
            self.tags.isEmpty && self.largerThan ?? 0 == 0 && self.smallerThan == nil
        }

        /// - Parameter hasTags: Whether the version has the filter's tags, if that is known.
        func selects(_ version: ObjectVersion, hasTags: Bool? = nil) -> Bool {
            guard case .object(let head) = version else { return self.isByPrefixOnly }
            return self.selects(size: head.size)
                && (hasTags ?? self.tags.allSatisfy(head.attributes.controls.tags.contains))
        }

        func selects(size: UInt64, tags: [ObjectTag]) -> Bool {
            self.selects(size: size) && self.tags.allSatisfy(tags.contains)
        }

        private func selects(size: UInt64) -> Bool {
            self.largerThan.map { size > $0 } ?? true && self.smallerThan.map { size < $0 } ?? true
        }
    }

    /// When the latest version is deleted. A delete marker goes only once it hides nothing.
    @Wire public enum Expiration: WireMessage, Equatable {
        @Tag(1) case age(Duration)
        @Tag(2) case date(Timestamp)
        /// Whether such markers are deleted at once. Objects stay.
        @Tag(3) case deleteMarkers(Bool)
    }

    @Limit(Self.maxIDBytes) public var id: String
    public var filter = Filter()
    public var expiration: Expiration?
    public var isEnabled: Bool = true
    /// How long a version is kept after it was superseded.
    public var noncurrentAge: Duration?
    /// The number of noncurrent versions that are kept whatever their age.
    @Limit(Self.maxKeptVersions) public var keptVersions: UInt8 = 0
    /// How long a multipart upload may stay open.
    public var uploadAge: Duration?

    private var isWellFormed: Bool {
        var ages = [self.noncurrentAge, self.uploadAge]
        if case .age(let age) = self.expiration { ages.append(age) }
        return ages.allSatisfy { $0 ?? .zero <= .seconds(Self.maxDays * 86_400) }
    }
}

/// A bucket's lifecycle rules.
@Wire public struct LifecycleConfiguration: WireMessage, Equatable {
    public static let maxRules = 1_000

    @Limit(Self.maxRules) public let rules: [LifecycleRule]
    /// When the rules were put.
    public let changed: Timestamp

    /// Returns the earliest date on which a current version expires, and that rule's ID.
    public func expiry(of key: ObjectKey, size: UInt64, tags: [ObjectTag], created: Timestamp) -> (
        date: Timestamp, rule: String
    )? {
        self.rules(for: key).filter { $0.filter.selects(size: size, tags: tags) }.compactMap {
            rule in
            self.lifespan(from: created, by: rule).map { ($0.end, rule.id) }
        }.min { $0.0 < $1.0 }
    }

    func rules(for key: ObjectKey) -> [LifecycleRule] {
        self.rules.filter { $0.isEnabled && key.utf8.starts(with: $0.filter.prefix ?? []) }
    }

    func lifespan(ofLatest version: ObjectVersion, by rule: LifecycleRule) -> Lifespan? {
        guard rule.filter.selects(version) else { return nil }
        if case .deleteMarker = version, rule.expiration == .deleteMarkers(true) {
            return Lifespan(from: version.created, for: .zero)
        }
        return self.lifespan(from: version.created, by: rule)
    }

    private func lifespan(from created: Timestamp, by rule: LifecycleRule) -> Lifespan? {
        switch rule.expiration {
        case .age(let age): Lifespan(from: created, roundingUp: age)
        // A jump of the clock since either moment must not bring the date closer.
        case .date(let date): Lifespan(start: min(created, self.changed), end: date)
        case .deleteMarkers, nil: nil
        }
    }
}

extension Lifespan {
    init(from start: Timestamp, roundingUp age: Duration) {
        let (end, day) = (start + age, Int64(86_400_000))
        let rest = age < .days(1) ? 0 : (day - end.milliseconds % day) % day
        self.init(start: start, end: end + .milliseconds(rest))
    }
}
