import FileClient
import IORuntime
import Primitives
import Settings

enum LinkCommand {
    static let subcommand = Subcommand(
        name: "link", summary: "share files with users, or with all who have a URL",
        help: """
            holdfast link [create] BUCKET/KEY    prints a URL that needs no access key
            holdfast link show URL [--json]      shows what it allows, and if it is valid
            holdfast link revoke URL             revokes it at every edge within a second
            holdfast link revoke --all BUCKET    revokes every link into a bucket

            Anyone who has the URL can use it, at any edge, until it expires or is revoked.
            Links into drives have other options: holdfast help drives

              --expires SPAN     how long it is valid: 90s, 15m, 1h, 7d (1h; at most 7d)
              --starts SPAN      when it becomes valid, counted from now
              --method LIST      what it allows, comma-separated: GET, PUT, DELETE (GET)
              --prefix           for everything in the folder KEY/: insert the name of the
                                 object before the ?
              --network NET      only for clients in 203.0.113.7 or 203.0.113.0/24
              --current          only for the current version, not for one that replaces it
              --max-mib N        the largest upload, for --method PUT
              --count N          print N links, for KEY00000000 and so on. Only paths
                                 and queries: holdfast link --list KEY N --bucket BUCKET
            \(ClientCommand.optionsHelp)
            """,
        verbs: ["create", "show", "revoke"],
        parser: ClientCommand.parser(
            flags: ["list", "prefix", "current", "all", "json"] + DriveLinkCommand.ownFlags,
            values: ["expires", "starts", "method", "network", "max-mib", "count", "bucket"]
                + DriveLinkCommand.ownOptions,
            operands: 1...3, operandName: "PATH"),
        run: { options, environment async throws(CommandError) in
            switch options.operands[0] {
            case "show":
                return try await LinkCommand.show(
                    try LinkCommand.url(options), options, environment)
            case "revoke":
                try await LinkCommand.revoke(options, environment)
                return 0
            default: return try await LinkCommand.create(options, environment)
            }
        })

    static func create(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws(CommandError) -> Int32 {
        let client = try await ClientCommand.client(options, environment)
        if let drives = client.drives {
            return try await DriveLinkCommand(options).run(drives, options, environment)
        }
        for name in DriveLinkCommand.ownOptions + DriveLinkCommand.ownFlags
        where options.isGiven(name) {
            throw .usage(
                "--\(name) is for links into drives, which need the session of holdfast login and no "
                    + "access key (HOLDFAST_KEY)")
        }
        for name in ["all", "json"] where options.isGiven(name) {
            throw .usage("--\(name) belongs to \(name == "all" ? "revoke" : "show")")
        }
        let (wanted, count) = try LinkOptions.read(options)
        do throws(FileClientError) {
            let links =
                if let count {
                    try await client.links.create(wanted, count: count)
                } else {
                    [try await client.links.create(wanted)]
                }
            if count == nil, wanted.scope == .exact, wanted.methods == ["GET"] {
                try await Self.checkTarget(of: links[0], wanted.path, client)
            }
            let isList = options.flag("list")
            let lines = links.map { (isList ? $0.target : $0.url) + "\n" }
            return Terminal.write(lines.joined(), to: .output) ? 0 : 1
        } catch { throw .transfer(error) }
    }

    /// Tells the user if a new link opens nothing.
    private static func checkTarget(
        of link: SignedLink, _ path: RemotePath, _ client: FileClient
    ) async throws(FileClientError) {
        guard try await client.objects.facts(path) != nil else {
            // A link may be made before its object, but a mistyped name is more likely.
            return ErrorLine.note("there is no \(path) yet; the link opens it once there is")
        }
        guard try await !client.links.hasTarget(link) else { return }
        ErrorLine.note(
            "the link does not open \(path). If \(path.bucket) is a drive, make the link with the "
                + "session of holdfast login, without an access key (HOLDFAST_KEY)")
    }

    /// A link that the cluster signed, or a URL that an application signed for CloudFront.
    enum GivenURL {
        case own(LinkURL)
        case signed(CloudFrontURL)
    }

    /// The URL after the verb.
    static func url(_ options: ParsedOptions) throws(CommandError) -> GivenURL {
        let verb = options.operands[0]
        guard options.operands.count == 2 else { throw .usage("link \(verb) takes one URL") }
        for name in LinkOptions.names + DriveLinkCommand.ownOptions
            + DriveLinkCommand.ownFlags
        where options.isGiven(name) {
            throw .usage("--\(name) does not belong to \(verb)")
        }
        let text = options.operands[1]
        if let signed = CloudFrontURL(text) { return .signed(signed) }
        do throws(LinkURL.Failure) { return .own(try LinkURL(text)) } catch {
            guard text.contains("/s/") else { throw .usage("\(error)") }
            throw .usage(
                "this link leads into a drive: holdfast link PATH --list shows the links of a file or "
                    + "folder, and --revoke ID revokes one")
        }
    }

    static func revoke(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws(CommandError) {
        if options.isGiven("json") { throw .usage("--json belongs to show") }
        guard options.flag("all") else {
            let url = try Self.url(options)
            let links = try await Self.ownedLinks(options, environment)
            do throws(FileClientError) {
                switch url {
                case .own(let url): try await links.revoke(url)
                case .signed(let url): try await links.revoke(url)
                }
            } catch { throw .transfer(error) }
            Terminal.write("revoked: no edge honours it a second from now\n", to: .output)
            return
        }
        guard options.operands.count == 2 else { throw .usage("revoke --all takes one BUCKET") }
        let path = try ClientCommand.path(options.operands[1])
        guard path.isBucket else {
            throw .usage("\(path) is no bucket; all links are those of one")
        }
        let links = try await Self.ownedLinks(options, environment)
        do throws(FileClientError) { try await links.revokeAll(into: path.bucket) } catch {
            throw .transfer(error)
        }
        Terminal.write(
            "revoked: a second from now no edge honours a link into \(path.bucket) that was made "
                + "before; what others sign ends with their key (holdfast help signers)\n",
            to: .output)
    }

    /// For changes to links into buckets, which edges accept only from an access key.
    private static func ownedLinks(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws(CommandError) -> LinkClient {
        let client = try await ClientCommand.client(options, environment)
        guard client.drives == nil else {
            throw .usage(
                "links into buckets are revoked with an access key (HOLDFAST_KEY), not with the "
                    + "session of holdfast login")
        }
        return client.links
    }

    // MARK: - Show

    private struct Shown: Encodable {
        let link: LinkFacts
        let holds: Bool
        let reason: String?
    }

    /// Returns exit status 5 if the link is not valid.
    static func show(
        _ url: GivenURL, _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws(CommandError) -> Int32 {
        if options.isGiven("all") { throw .usage("--all belongs to revoke") }
        let now = environment.wallClock
        var edge: EdgeAddress?
        // Only the edge that the URL names can check it, because the signature covers the host.
        if case .signed(let url) = url { edge = url.edge }
        let client = try await ClientCommand.client(options, environment, edge: edge)
        let facts: LinkFacts
        let standing: LinkStanding
        do throws(FileClientError) {
            switch url {
            case .own(let url):
                facts = LinkFacts(url, now: now)
                standing = try await client.links.standing(of: url)
            case .signed(let url):
                facts = LinkFacts(url)
                standing = try await client.links.standing(of: url)
            }
        } catch { throw .transfer(error) }
        var reason: String?
        if case .refused(let text) = standing { reason = text }
        let shown = Shown(link: facts, holds: reason == nil, reason: reason)
        let text = options.flag("json") ? JSONLine.text(shown) : Self.words(shown, now)
        guard Terminal.write(text, to: .output) else { return ExitStatus.failed }
        return reason == nil ? ExitStatus.done : ExitStatus.refused
    }

    private static func words(_ shown: Shown, _ now: Timestamp) -> String {
        let link = shown.link
        let verbs = link.methods.map {
            ["GET": "read", "PUT": "write", "DELETE": "delete"][$0] ?? $0
        }
        let place =
            switch link.scope {
            case .exact: link.target
            case .prefix: "everything in \(link.target)"
            case .pattern: "whatever \(link.target) matches"
            }
        let left = link.expirySeconds - now.seconds
        var lines = [
            "opens", TransferText.printable(place), "allows", verbs.joined(separator: ", "),
        ]
        if let starts = link.starts { lines += ["from", starts] }
        lines += [
            "until",
            left > 0
                ? "\(link.expires), in \(TransferText.span(seconds: UInt64(left)))" : link.expires,
        ]
        if let network = link.network { lines += ["only to", network] }
        if let limit = link.bodyLimitBytes { lines += ["at most", "\(limit) bytes an upload"] }
        if link.version != nil { lines += ["only", "the object as it was when the link was made"] }
        lines += ["holds", shown.reason.map { "no: \(TransferText.printable($0))" } ?? "yes"]
        return stride(from: 0, to: lines.count, by: 2).map { place in
            let name = lines[place]
            return name + String(repeating: " ", count: 9 - name.count) + lines[place + 1] + "\n"
        }.joined()
    }
}

enum LinkOptions {
    private static let standardExpirySeconds: Int64 = 3600
    private static let methods = ["GET", "HEAD", "PUT", "DELETE"]
    private static let largestBodyMebibytes = 1...4_194_304
    /// The options of `create`.
    static let names = [
        "list", "prefix", "current", "expires", "starts", "method", "network", "max-mib", "count",
        "bucket",
    ]

    /// The terms of the link, and the number of links if there are several.
    static func read(_ options: ParsedOptions) throws(CommandError) -> (LinkTerms, Int?) {
        let (path, count) = try Self.target(options)
        var wanted = LinkTerms(path, expiresInSeconds: Self.standardExpirySeconds)
        do throws(SettingsError) {
            let sources = SettingSources(options: options)
            if let seconds = try sources.seconds("expires", in: LinkTerms.expiresRange) {
                wanted.expiresInSeconds = seconds
            }
            wanted.startsInSeconds =
                try sources.seconds("starts", in: LinkTerms.expiresRange) ?? 0
            if let mebibytes = try sources.number("max-mib", in: Self.largestBodyMebibytes) {
                wanted.bodyLimitBytes = UInt64(mebibytes) << 20
            }
        } catch {
            throw .settings(error)
        }
        if let methods = options.value("method") {
            wanted.methods = SettingSources.list(methods).map { $0.uppercased() }
            for method in wanted.methods where !Self.methods.contains(method) {
                throw .usage(
                    "--method: \(method) is not one of \(Self.methods.joined(separator: ", "))")
            }
        }
        wanted.network = options.value("network")
        wanted.isForCurrentVersion = options.flag("current")
        if options.flag("prefix") { wanted.scope = .prefix }
        guard !wanted.path.key.isEmpty || wanted.scope == .prefix || count != nil else {
            throw .usage("\(wanted.path) has no key; give --prefix for the whole bucket")
        }
        return (wanted, count)
    }

    private static func target(
        _ options: ParsedOptions
    ) throws(CommandError) -> (RemotePath, Int?) {
        var words = options.operands[...]
        if words.first == "create", words.count > 1 { words.removeFirst() }
        guard options.flag("list") else {
            guard words.count == 1, let word = words.first else {
                throw .usage("\(options.operands.last ?? "") is one word too many")
            }
            guard !options.isGiven("bucket") else { throw .usage("--bucket belongs to --list") }
            let count = try options.value("count").map { text throws(CommandError) in
                try Self.count(text)
            }
            return (try ClientCommand.path(word), count)
        }
        guard words.count == 2, let prefix = words.first, let number = words.last else {
            throw .usage("--list needs PREFIX and COUNT")
        }
        guard let bucket = options.value("bucket") else {
            throw .usage("--list needs --bucket BUCKET")
        }
        let path = try ClientCommand.path("\(bucket)/\(prefix)")
        return (path, try Self.count(number))
    }

    private static func count(_ text: String) throws(CommandError) -> Int {
        guard let count = Int(text), (1...LinkTerms.maxLinks).contains(count) else {
            throw .usage("\(text) is not a number of links from 1 to \(LinkTerms.maxLinks)")
        }
        return count
    }
}
