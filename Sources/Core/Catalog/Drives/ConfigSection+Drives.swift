import OrderedStorage
import Primitives
import Wire

extension ConfigSection {
    public static let links = ConfigSection(
        "links", title: "Rules for links",
        help: "They cover existing links too, and file requests, signed URLs into drives and "
            + "public buckets. A blocked link works again when its rule is relaxed.",
        fields: [
            ConfigField("allow", .flag, label: "Allow public links", defaultValue: "on"),
            ConfigField(
                "require_password", .flag, label: "Require a password", defaultValue: "off"),
            ConfigField(
                "max_lifetime", .days(1...3_650), label: "Longest lifetime",
                help: "Counted from when a link was created. Leave it empty for no limit."),
        ],
        testHelp: "Counts the existing links that the rules block.")

    public static let retention = ConfigSection(
        "retention", title: "Trash and versions",
        help: "A change applies to what is deleted or replaced afterwards.",
        fields: [
            ConfigField(
                "days", .days(1...Int(CatalogLimits.maxRetentionDays)),
                label: "Keep deleted files and previous versions",
                help: "A drive with a quota may need their space sooner.",
                defaultValue: "\(CatalogLimits.defaultRetentionDays)")
        ],
        testHelp: "Checks that all drives use this setting.")

    public static let search = ConfigSection(
        "search", title: "Search",
        help: "Names can always be searched. Contents are indexed in the background.",
        fields: [
            ConfigField(
                "contents", .flag, label: "Search inside files",
                help: "Turning it off stops indexing. What is indexed stays stored with its file.",
                defaultValue: "on")
        ])
}

/// The sections of the configuration that concern drives, which are read most often.
@Wire public struct DriveRules: WireMessage, Equatable {
    public var links = LinkRules()
    public var retentionDays: UInt16 = CatalogLimits.defaultRetentionDays
    public var searchesContents = true
    /// `nil` if scanning was never configured.
    public var scan: ScanPolicy?
    /// The scanner's address, while scanning is on.
    @Limit(ConfigField.maxTextBytes) public var clamd: String?
}

/// Returns the `DriveRules`. The result is never absent.
@Wire public struct DriveRulesQuery: Query {
    public static let rules = QueryRules(tag: 42, mayAnswerFromMemory: true)

    public var slot: Slot? { AccountPolicy.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<DriveRules> {
        func values(_ section: ConfigSection) throws(StoreError) -> ConfigValues {
            ConfigValues(section, try view.get(Tables.config(section.name)) ?? ConfigRow())
        }
        let (links, days) = (try values(.links), try values(.retention).number("days"))
        var rules = DriveRules()
        rules.links = LinkRules(
            allowsLinks: links.flag("allow"), requiresPassword: links.flag("require_password"),
            maxLifetimeDays: links.number("max_lifetime").map { UInt16(clamping: $0) })
        rules.retentionDays = days.map { UInt16(clamping: $0) } ?? rules.retentionDays
        rules.searchesContents = try values(.search).flag("contents")
        let scanning = try values(.scanning)
        if scanning.row.revision > 0 {
            rules.clamd = scanning["clamd"].isEmpty ? nil : scanning["clamd"]
            rules.scan = ScanPolicy(
                isOn: rules.clamd != nil, isStrict: scanning.flag("strict"),
                generation: try view.get(RequestRescan.key)?.revision ?? 0)
        }
        return .found(rules)
    }
}
