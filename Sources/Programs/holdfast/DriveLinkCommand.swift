import FileClient
import IORuntime
import Settings

/// `holdfast link` with the session of `holdfast login`: links into drives.
struct DriveLinkCommand {
    /// Options that links into buckets don't have.
    static let ownOptions = ["password-file", "label", "revoke", "change", "downloads"]
    static let ownFlags = ["upload"]
    private static let termOptions = [
        "expires", "password-file", "label", "upload", "downloads",
    ]

    private enum Action {
        case make
        case list
        case change(String)
        case revoke(String)
    }

    private let path: String
    private let action: Action

    init(_ options: ParsedOptions) throws(CommandError) {
        var words = options.operands[...]
        if words.first == "create", words.count > 1 { words.removeFirst() }
        guard words.count == 1, let path = words.first else {
            throw .usage("\(options.operands.last ?? "") is one word too many")
        }
        for name in LinkOptions.names
        where options.isGiven(name) && !["list", "expires"].contains(name) {
            throw .usage("--\(name) is for links into buckets, which need an access key")
        }
        self.path = path
        if options.flag("list") {
            self.action = .list
        } else if let id = options.value("revoke") {
            self.action = .revoke(id)
        } else if let id = options.value("change") {
            self.action = .change(id)
        } else {
            self.action = .make
        }
        let allowed: [String] =
            switch self.action {
            case .make: Self.termOptions
            case .list: ["list", "json"]
            case .change: ["change"] + Self.termOptions
            case .revoke: ["revoke"]
            }
        for name in ["list", "revoke", "change", "json", "all"] + Self.termOptions
        where options.isGiven(name) && !allowed.contains(name) {
            throw .usage("--\(name) does not belong to this use of link")
        }
    }

    func run(
        _ drives: DriveClient, _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws(CommandError) -> Int32 {
        let terms = try await Self.terms(options, environment)
        let found: DriveFile?
        do throws(FileClientError) { found = try await drives.find(self.path) } catch {
            throw .transfer(error)
        }
        guard let file = found else {
            throw .usage(
                "\(self.path) is in no drive that you can see; a link into a bucket needs an access "
                    + "key (HOLDFAST_KEY)")
        }
        guard file.isFolder || !terms.collectsFiles else {
            throw .usage("--upload: \(file.path) is a file, and only a folder can collect files")
        }
        do throws(FileClientError) {
            switch self.action {
            case .make: return Self.write(try await drives.link(to: file, terms) + "\n")
            case .list:
                let links = try await drives.links(to: file)
                return Self.write(options.flag("json") ? Self.json(links) : Self.text(links))
            case .change(let id):
                guard try await drives.change(link: id, to: file, terms) else {
                    return Self.notFound(id, file)
                }
                return Self.write("changed: the URL stays the same\n")
            case .revoke(let id):
                guard try await drives.revoke(link: id, to: file) else {
                    return Self.notFound(id, file)
                }
                return Self.write("revoked: no edge accepts the link from now on\n")
            }
        } catch { throw .transfer(error) }
    }

    private static func notFound(_ id: String, _ file: DriveFile) -> Int32 {
        ErrorLine.write(
            "\(file.path) has no link \(id); holdfast link \(file.path) --list shows those it has")
        return ExitStatus.notFound
    }

    private static func terms(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws(CommandError) -> DriveLinkTerms {
        var terms = DriveLinkTerms()
        do throws(SettingsError) {
            let sources = SettingSources(options: options)
            terms.expiresInSeconds = try sources.seconds(
                "expires", in: DriveLinkTerms.expiresRange)
            terms.maxDownloads = try sources.number(
                "downloads", in: DriveLinkTerms.downloadsRange)
        } catch { throw .settings(error) }
        terms.password = try await ClientCommand.firstLine(
            ofFile: "password-file", options, environment)
        terms.label = options.value("label")
        terms.collectsFiles = options.flag("upload")
        guard !terms.collectsFiles || terms.maxDownloads == nil else {
            throw .usage("--upload and --downloads do not belong together")
        }
        return terms
    }

    private static func write(_ text: String) -> Int32 {
        Terminal.write(text, to: .output) ? ExitStatus.done : ExitStatus.failed
    }

    private struct Line: Encodable {
        let id: String
        let label: String
        let created: String
        let createdBy: String
        let expires: String?
        let hasPassword: Bool
        let role: String
        let downloads: Int
        let maxDownloads: Int?
        let problem: String?
    }

    private static func json(_ links: [DriveLink]) -> String {
        links.map {
            JSONLine.text(
                Line(
                    id: $0.id, label: $0.label, created: $0.created, createdBy: $0.createdBy,
                    expires: $0.expires, hasPassword: $0.hasPassword, role: $0.role,
                    downloads: $0.downloads, maxDownloads: $0.maxDownloads, problem: $0.problem))
        }.joined()
    }

    private static func text(_ links: [DriveLink]) -> String {
        ListedRows.text(
            links.map { link in
                [
                    link.id, ListTime.text(link.created), link.createdBy,
                    link.expires.map { "until \(ListTime.text($0))" } ?? "until revoked",
                    link.hasPassword ? "password" : "", Self.use(of: link), link.label,
                    link.problem.map { "doesn't work: \($0)" } ?? "",
                ]
            })
    }

    private static func use(of link: DriveLink) -> String {
        guard link.role != ShareRole.uploader.rawValue else { return "collects files" }
        guard let most = link.maxDownloads else { return "" }
        return "\(link.downloads) of \(most) downloads"
    }
}
