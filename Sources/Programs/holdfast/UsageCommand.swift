import APIDocuments
import FileClient
import Formats
import IORuntime
import Primitives
import Settings

/// `holdfast usage`: prints the reports of a drive, or of the cluster.
enum UsageCommand {
    static let subcommand = Subcommand(
        name: "usage", summary: StatCommand.subcommand.summary,
        help: """
            Usage: holdfast usage [DRIVE] [--show REPORT]
                   holdfast usage --cluster [USER | TEAM] [--show REPORT]

            Show what takes the space of your drive, or of a team drive that you manage.

              --cluster          for administrators: the cluster, or one user or team
              --show REPORT      summary (the default), or days: storage and traffic by day
                                 of a drive: types, links, or the largest files, folders
                                 or versions
                                 of the cluster: users or teams, largest first
              --days N           the days to cover, 1 to 366 (default 30)
              --limit N          the rows of a list (default 20, and all with --json)
              --json             print one JSON object per row, with the API's fields
              --csv              print all rows as CSV. The summary's rows are its days

            Days are in UTC. The traffic of users and teams is that of this month.

            Connection options: holdfast help connection

            """,
        parser: ClientCommand.parser(
            flags: ["cluster", "json", "csv"], values: ["show", "days", "limit"],
            operands: 0...1, operandName: "DRIVE"),
        run: { options, environment in
            let report = try UsageCommand.report(options)
            let sources = SettingSources(options: options)
            let days = try sources.number("days", in: 1...366) ?? 30
            let limit =
                try sources.number("limit", in: 1...UsageCommand.maxRows)
                ?? (options.flag("json") ? Int.max : UsageCommand.defaultRows)
            let drives = try await ClientCommand.drives(options, environment, for: "usage")
            return ExitStatus.writing(
                try await UsageCommand.text(of: report, days: days, limit: limit, options, drives))
        })

    private static let defaultRows = 20
    private static let maxRows = 1_000_000

    /// Returns the report that the options ask for, or throws a usage error if they conflict.
    private static func report(_ options: ParsedOptions) throws -> UsageTable {
        let choices = options.flag("cluster") ? UsageTable.ofCluster : UsageTable.ofDrive
        let name = options.value("show") ?? UsageTable.summary.rawValue
        guard let report = UsageTable(rawValue: name), choices.contains(report) else {
            let names = choices.map(\.rawValue).joined(separator: ", ")
            throw CommandError.usage("unknown report '\(name)'; expected one of: \(names)")
        }
        let hasDays = report == .summary || report == .days
        if options.flag("csv"), options.flag("json") || options.value("limit") != nil {
            throw CommandError.usage("option '--csv' can't be used with --json or --limit")
        }
        if options.value("days") != nil, !hasDays {
            throw CommandError.option("days", requires: "--show summary or days")
        }
        if options.value("limit") != nil, hasDays || report == .types {
            throw CommandError.option("limit", requires: "a list, such as --show files")
        }
        if options.flag("cluster"), !hasDays, let name = options.operands.first {
            throw CommandError.usage("unexpected argument '\(name)'")
        }
        return report
    }

    /// Requests a report, and returns what to print.
    private static func text(
        of report: UsageTable, days: Int, limit: Int, _ options: ParsedOptions,
        _ drives: DriveClient
    ) async throws -> String {
        let (isCluster, isCSV) = (options.flag("cluster"), options.flag("csv"))
        var name = options.operands.first
        if !isCluster, name == nil {
            name = try await drives.fetch(API.getAccount(about: "your account")).drive?.name
            guard name != nil else { throw CommandError.usage("missing DRIVE") }
        }
        let subject = name ?? "the cluster's usage"
        var query = isCSV ? [("format", "csv")] : []
        func whole(_ call: EndpointCall<some APIDocument>) async throws -> String {
            if isCSV { return String(repairing: try await drives.send(call).body) }
            let document = try await drives.fetch(call).json
            if case .bool(false)? = document["complete"] {
                ErrorLine.note("older files are still being counted, so some numbers are too low")
            }
            // The summary has one row, which is the whole document.
            let rows = report == .summary ? [document] : Self.list(report.rawValue, of: document)
            return Self.text(of: rows, report, options)
        }
        func paged(_ list: String, _ call: EndpointCall<some PagedDocument>) async throws -> String
        {
            if isCSV { return try await whole(call) }
            let rows = try await drives.list(call, maxCount: limit) { Self.list(list, of: $0.json) }
            return Self.text(of: rows, report, options)
        }
        switch report {
        case .summary, .days, .types:
            query.append(report == .types ? ("table", "types") : ("days", "\(days)"))
            guard isCluster else {
                return try await whole(API.getDriveUsage(subject, query: query, about: subject))
            }
            if let name { query.append(("account", name)) }
            return try await whole(API.getClusterUsage(query: query, about: subject))
        case .links:
            return try await paged(
                "links", API.listLinkUsage(subject, query: query, about: subject))
        case .files, .folders, .versions:
            query.append(("kind", report.rawValue))
            return try await paged("items", API.listLargest(subject, query: query, about: subject))
        case .users, .teams:
            query.append(("kind", report.rawValue))
            return try await paged("accounts", API.listAccountUsage(query: query, about: subject))
        }
    }

    private static func text(of rows: [JSONValue], _ report: UsageTable, _ options: ParsedOptions)
        -> String
    {
        if options.flag("json") { return rows.map { JSONLine.verbatim($0) }.joined() }
        if rows.isEmpty { ErrorLine.note("nothing to show") }
        return report == .summary
            ? rows.map(Self.summary).joined() : Self.table(rows, report.columns)
    }

    private static func list(_ name: String, of document: JSONValue) -> [JSONValue] {
        guard case .array(let rows)? = document[name] else { return [] }
        return rows
    }

    /// Describes today's storage, the traffic of all days, and the types or the capacity.
    private static func summary(_ document: JSONValue) -> String {
        let days = Self.list("days", of: document).compactMap { UsageDayDocument(json: $0) }
        let period = " in " + TransferText.counted(UInt64(days.count), "day")
        let uploaded: UInt64 = days.compactMap(\.uploadedBytes).reduce(0, &+)
        let downloaded: UInt64 = days.compactMap(\.downloadedBytes).reduce(0, &+)
        var rows: [[String]] = [
            ["files", TransferText.size(days.last?.fileBytes ?? 0)],
            ["buckets", TransferText.size(days.last?.bucketBytes ?? 0)],
            ["versions", TransferText.size(days.last?.versionBytes ?? 0)],
            ["trash", TransferText.size(days.last?.trashBytes ?? 0)],
        ]
        if days.last?.uploadedBytes == nil {
            rows.append(["traffic", "administrators see it with --cluster"])
        } else {
            rows.append(["uploaded", TransferText.size(uploaded) + period])
            rows.append(["downloaded", TransferText.size(downloaded) + period])
        }
        if let quota = DriveUsageDocument(json: document)?.quotaBytes {
            rows.append(["quota", TransferText.size(quota) + " for files and buckets"])
        }
        if let capacity = ClusterUsageDocument(json: document)?.capacity {
            let (used, free) = (TransferText.size(capacity.used), TransferText.size(capacity.free))
            let end = capacity.daysLeft.map { "in about " + TransferText.counted($0, "day") }
            let trend = capacity.growthPerDay == nil ? "no forecast yet" : "not within ten years"
            rows.append(["active today", "\(days.last?.activeUsers ?? 0)"])
            rows.append(["cluster", "\(used) used, \(free) free"])
            rows.append(["full", end ?? trend])
        }
        let types = Self.table(Self.list("types", of: document), UsageTable.types.columns)
        return ListedRows.text(rows) + (types.isEmpty ? "" : "\n" + types)
    }

    /// Formats rows with a header, or returns nothing if there are none.
    private static func table(_ rows: [JSONValue], _ columns: [String]) -> String {
        guard !rows.isEmpty else { return "" }
        let header = columns.map { UsageTable.titles[$0] ?? $0.uppercased() }
        let cells = rows.map { row in columns.map { Self.cell($0, of: row) } }
        return ListedRows.text([header] + cells)
    }

    private static func cell(_ column: String, of row: JSONValue) -> String {
        // The API sends numbers above 2^53 as strings.
        var text = row[column]?.text ?? ""
        if case .number(let digits)? = row[column] { text = digits }
        if column.hasSuffix("bytes"), let bytes = UInt64(text) { return TransferText.size(bytes) }
        return text.isEmpty ? "-" : text
    }
}

/// A report, by its name after `--show`.
private enum UsageTable: String {
    case summary, days, types, files, folders, versions, links, users, teams

    static let ofDrive: [Self] = [.summary, .days, .types, .files, .folders, .versions, .links]
    static let ofCluster: [Self] = [.summary, .days, .users, .teams]

    /// The headers that differ from their fields' names.
    static let titles = [
        "bytes": "SIZE", "file_bytes": "FILES", "bucket_bytes": "BUCKETS",
        "version_bytes": "VERSIONS", "trash_bytes": "TRASH", "uploaded_bytes": "UPLOADED",
        "downloaded_bytes": "DOWNLOADED", "active_users": "USERS", "quota_bytes": "QUOTA",
        "last_active": "ACTIVE", "modified_at": "MODIFIED", "version_id": "VERSION",
    ]

    private static let sizes = [
        "file_bytes", "bucket_bytes", "version_bytes", "trash_bytes", "uploaded_bytes",
        "downloaded_bytes",
    ]

    /// The fields that a table shows.
    var columns: [String] {
        switch self {
        case .summary, .days: ["date"] + Self.sizes + ["active_users"]
        case .types: ["type", "files", "bytes"]
        case .files, .folders: ["bytes", "modified_at", "path"]
        case .versions: ["bytes", "modified_at", "version_id", "path"]
        case .links: ["views", "downloads", "label", "path"]
        case .users: ["name", "quota_bytes"] + Self.sizes + ["last_active"]
        case .teams: ["name", "quota_bytes"] + Self.sizes
        }
    }
}
