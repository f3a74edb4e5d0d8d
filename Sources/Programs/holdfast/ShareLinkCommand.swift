import APIDocuments
import Catalog
import ClusterClient
import DriveAccess
import FileClient
import IORuntime
import Settings

/// `holdfast link` with a session: manages public links to files and folders in drives.
struct ShareLinkCommand {
    /// The options that links to buckets don't have.
    static let ownOptions = [
        "password-file", "label", "copy", "revoke", "change", "downloads", "public-cache",
        "email",
    ]
    static let ownFlags = ["upload"]
    private static let termOptions = [
        "expires", "password-file", "label", "upload", "downloads", "public-cache",
    ]

    private enum Action {
        case create
        case list
        case copy(String)
        case change(String)
        case revoke(String)
    }

    private let path: String
    private let action: Action

    init(_ words: [String], _ options: ParsedOptions) throws {
        guard words.count == 1, let path = words.first else {
            throw CommandError.usage("unexpected argument '\(options.operands.last ?? "")'")
        }
        for name in SignedURLArguments.flags + SignedURLArguments.values
        where options.isGiven(name) && !["list", "expires"].contains(name) {
            throw CommandError.usage(
                "option '--\(name)' is only for links to buckets, which require an access key")
        }
        self.path = path
        if options.flag("list") {
            self.action = .list
        } else if let id = options.value("copy") {
            self.action = .copy(id)
        } else if let id = options.value("revoke") {
            self.action = .revoke(id)
        } else if let id = options.value("change") {
            self.action = .change(id)
        } else {
            self.action = .create
        }
        let allowed: [String] =
            switch self.action {
            case .create: ["email"] + Self.termOptions
            case .list: ["list", "json"]
            case .change: ["change"] + Self.termOptions
            case .copy: ["copy", "email"]
            case .revoke: ["revoke"]
            }
        for name in ["list", "copy", "revoke", "change", "json", "email"] + Self.termOptions
        where options.isGiven(name) && !allowed.contains(name) {
            throw CommandError.usage("option '--\(name)' cannot be used with this form of link")
        }
    }

    func run(
        _ drives: DriveClient, _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> Int32 {
        let wanted = try await Self.wanted(options, environment)
        let found = try await drives.find(try await drives.resolve(self.path).description)
        guard let file = found else {
            throw CommandError.usage(
                "\(self.path) is not in a drive that you can access; links to buckets require an "
                    + "access key (HOLDFAST_KEY)")
        }
        guard file.isFolder || !wanted.collectsFiles else {
            throw CommandError.usage(
                "option '--upload' requires a folder, but \(file.path) is a file")
        }
        switch self.action {
        case .create:
            let rules = try await drives.rules()
            if rules.allowLinks, rules.requirePassword, wanted.password == nil {
                throw CommandError.usage(
                    "an administrator requires a password for links; add --password-file FILE")
            }
            let url = try await drives.link(to: file, wanted)
            if let days = rules.maxLifetimeDays,
                wanted.expiresInSeconds ?? .max > Int64(clamping: days) &* 86_400
            {
                ErrorLine.note("the link expires in \(days)d, the most that administrators allow")
            }
            return try await Self.deliver(url, to: file, drives, options)
        case .list:
            let links = try await drives.links(to: file)
            return ListedRows.write(links, options, json: { Self.line($0) }, cells: Self.cells)
        case .copy(let id):
            guard let url = try await drives.url(ofLink: id, to: file) else {
                return Self.notFound(id, file)
            }
            return try await Self.deliver(url, to: file, drives, options)
        case .change(let id):
            guard try await drives.change(link: id, to: file, wanted) else {
                return Self.notFound(id, file)
            }
            return ExitStatus.writing("link updated; the URL is unchanged\n")
        case .revoke(let id):
            guard try await drives.revoke(link: id, to: file) else {
                return Self.notFound(id, file)
            }
            return ExitStatus.writing("link revoked\n")
        }
    }

    /// Prints a link's URL, and then sends it to the addresses in `--email`.
    private static func deliver(
        _ url: String, to file: FileDocument, _ drives: DriveClient, _ options: ParsedOptions
    ) async throws -> Int32 {
        let status = ExitStatus.writing(url + "\n")
        guard let addresses = options.value("email").map(SettingSources.list) else { return status }
        let id = TokenHash(of: String(url.suffix(BearerToken.textBytes))).id
        try await drives.mail(link: id, to: file, addresses: addresses)
        ErrorLine.note("the link is being emailed to \(addresses.joined(separator: ", "))")
        return status
    }

    private static func notFound(_ id: String, _ file: FileDocument) -> Int32 {
        let item = ClientCommand.operand(file.path, id: file.id)
        ErrorLine.write("link \(id) not found; see holdfast link \(item) --list")
        return ExitStatus.notFound
    }

    private static func wanted(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> ShareLinkSettings {
        var wanted = ShareLinkSettings()
        let sources = SettingSources(options: options)
        wanted.expiresInSeconds = try options.lifetime(
            in: ShareLinkSettings.expiresRange, from: environment.wallClock)
        wanted.maxDownloads = try sources.number(
            "downloads", in: ShareLinkSettings.downloadsRange)
        wanted.publicCacheSeconds =
            options.value("public-cache") == "off"
            ? 0 : try sources.seconds("public-cache", in: ShareLinkSettings.expiresRange)
        wanted.password = try await ClientCommand.firstLine(
            ofFile: "password-file", options, environment)
        wanted.label = options.value("label")
        wanted.collectsFiles = options.flag("upload")
        guard !wanted.collectsFiles || wanted.maxDownloads == nil else {
            throw CommandError.usage("options '--upload' and '--downloads' cannot be used together")
        }
        return wanted
    }

    static func line(_ listed: ShareLinkDocument, drive: String? = nil, item: String? = nil)
        -> JSONLine.Object
    {
        let link = listed.settings
        return [
            "id": link.id, "label": link.label, "created": link.createdAt,
            "createdBy": link.createdBy, "expires": link.expiresAt, "hasPassword": link.password,
            "role": link.role, "downloads": link.downloads, "maxDownloads": link.maxDownloads,
            "publicCacheSeconds": link.publicCacheSeconds, "problem": listed.detail,
            "drive": drive, "item": item,
        ]
    }

    static func cells(_ listed: ShareLinkDocument) -> [String] {
        let link = listed.settings
        return [
            link.id, ListTime.text(link.createdAt), link.createdBy,
            link.expiresAt.map { "expires \(ListTime.text($0))" } ?? "no expiry",
            link.password ? "password" : "", Self.use(of: link), link.label,
            listed.detail.map { "inactive: \($0)" } ?? "",
        ].filter { !$0.isEmpty }
    }

    private static func use(of link: ShareLinkSettingsDocument) -> String {
        guard link.role != ShareRole.uploader.rawValue else { return "upload only" }
        if let seconds = link.publicCacheSeconds {
            return "public caching \(DurationText.format(Int64(seconds)))"
        }
        guard let limit = link.maxDownloads else { return "" }
        return "\(link.downloads) of \(TransferText.counted(limit, "download"))"
    }
}
