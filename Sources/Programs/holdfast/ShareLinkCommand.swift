import APIDocuments
import Catalog
import ClusterClient
import DriveAccess
import FileClient
import IORuntime
import Settings

/// `holdfast link` with a session: manages public links to files and folders in drives.
struct ShareLinkCommand {
    private static let terms =
        "[--expires TIME] [--password-file FILE] [--label TEXT] [--upload] [--downloads N] "
        + "[--public-cache TIME]"

    static let forms: [Verb] = [
        Verb("", "PATH \(Self.terms) [--email ADDRESSES]") { try await Self($0).create() },
        Verb("", "PATH --list [--json]") { try await Self($0).list() },
        Verb("", "PATH --copy ID [--email ADDRESSES]") { try await Self($0).copy() },
        Verb("", "PATH --change ID \(Self.terms)") { try await Self($0).change() },
        Verb("", "PATH --revoke ID") { try await Self($0).revoke() },
    ]

    private let call: Invocation
    private let wanted: ShareLinkSettings
    private let drives: DriveClient
    private let file: FileDocument

    private init(_ call: Invocation) async throws {
        let wanted = try await Self.wanted(call.options, call.environment)
        let (path, drives) = (call.operands[0], try await call.drives())
        guard let file = try await drives.find(try await drives.resolve(path).description) else {
            throw CommandError.usage(
                "\(path) is not in a drive that you can access; links to buckets require an "
                    + "access key (HOLDFAST_KEY)")
        }
        guard file.isFolder || !wanted.collectsFiles else {
            throw CommandError.usage(
                "option '--upload' requires a folder, but \(file.path) is a file")
        }
        (self.call, self.wanted, self.drives, self.file) = (call, wanted, drives, file)
    }

    private func create() async throws {
        let rules = try await self.drives.rules()
        if rules.allowLinks, rules.requirePassword, self.wanted.password == nil {
            throw CommandError.usage(
                "an administrator requires a password for links; add --password-file FILE")
        }
        let url = try await self.drives.link(to: self.file, self.wanted)
        if let days = rules.maxLifetimeDays,
            self.wanted.expiresInSeconds ?? .max > Int64(clamping: days) &* 86_400
        {
            ErrorLine.note("the link expires in \(days)d, the most that administrators allow")
        }
        try await self.deliver(url)
    }

    private func list() async throws {
        let links = try await self.drives.links(to: self.file)
        try self.call.list(links, json: { Self.line($0) }, cells: Self.cells)
    }

    private func copy() async throws {
        let id = self.call.options.value("copy") ?? ""
        guard let url = try await self.drives.url(ofLink: id, to: self.file) else {
            throw self.notFound(id)
        }
        try await self.deliver(url)
    }

    private func change() async throws {
        let id = self.call.options.value("change") ?? ""
        guard try await self.drives.change(link: id, to: self.file, self.wanted) else {
            throw self.notFound(id)
        }
        try OutputLine.report("link updated; the URL is unchanged")
    }

    private func revoke() async throws {
        let id = self.call.options.value("revoke") ?? ""
        guard try await self.drives.revoke(link: id, to: self.file) else { throw self.notFound(id) }
        try OutputLine.report("link revoked")
    }

    /// Prints a link's URL, and then sends it to the addresses in `--email`.
    private func deliver(_ url: String) async throws {
        let status = ExitStatus.writing(url + "\n")
        if let addresses = self.call.options.value("email").map(SettingSources.list) {
            // The URL ends with the link's token, and the link's ID is derived from its hash.
            let id = TokenHash(of: String(url.suffix(BearerToken.textBytes))).id
            try await self.drives.mail(link: id, to: self.file, addresses: addresses)
            ErrorLine.note("the link is being emailed to \(addresses.joined(separator: ", "))")
        }
        try ExitStatus.check(status)
    }

    private func notFound(_ id: String) -> CommandError {
        let item = ClientCommand.operand(self.file.path, id: self.file.id)
        return CommandError(
            "link \(id) not found; see holdfast link \(item) --list", status: ExitStatus.notFound)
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
