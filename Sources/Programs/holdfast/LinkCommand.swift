import FileClient
import IORuntime
import Primitives
import Settings

enum LinkCommand {
    static let subcommand = Subcommand(
        name: "link", summary: "share files with users, teams, or by link",
        help: """
            \(Self.verbs.usage(of: "link"))

            In a bucket, create a URL that anyone can use until it expires or is revoked.
            For links to a drive or a synced file, see holdfast help drives. To request
            files, use holdfast link FOLDER --upload [--label TEXT].

            \(Self.verbs.summaries)

              --expires TIME     after 90s, 15m, or a date (default 1h, at most 7d)
              --starts DURATION  delay until the link becomes valid
              --method LIST      allowed methods: GET, PUT, DELETE (default GET)
              --prefix           allow everything in the folder KEY/; insert an object's
                                 name before the ? of the URL
              --network CIDR     allow only clients in 203.0.113.7 or 203.0.113.0/24
              --current          allow only the object's current version
              --max-mib N        the maximum upload size for PUT, in MiB or such as 5GB
              --count N          create N links, for KEY00000000 and so on. To omit the
                                 host: holdfast link --list KEY N --bucket BUCKET

            Connection options: holdfast help connection

            """,
        verbs: Self.verbs, shared: ClientSettings.optionNames, isForOperators: false)

    private static let verbs: [Verb] = [
        Verb(
            "[create]", "BUCKET/KEY [OPTIONS]",
            also: "[N] " + (Self.bucketForms + ShareLinkCommand.forms).optionalOptions,
            run: Self.create),
        Verb("show", "URL [--json]", help: "show a link's policy and whether it is valid") {
            try ExitStatus.check(
                await Self.show(Self.url($0.operands[0]), $0.options, $0.environment))
        },
        Verb(
            "revoke", "URL|BUCKET [--all]",
            help: "revoke a link, or with --all every link to BUCKET, within a second",
            run: Self.revoke),
    ]

    private static let terms =
        "[--expires TIME] [--starts DURATION] [--method LIST] [--prefix] [--network CIDR] "
        + "[--current] [--max-mib N] [--count N]"

    private static let bucketForms: [Verb] = [
        Verb("", "BUCKET/KEY \(Self.terms)") { call in
            let count = try call.options.value("count").map(SignedURLArguments.count)
            try await Self.sign(ClientCommand.path(call.operands[0]), count: count, call)
        },
        Verb("", "KEY N --list --bucket BUCKET \(Self.terms)") { call in
            let bucket = call.options.value("bucket") ?? ""
            let path = try ClientCommand.path("\(bucket)/\(call.operands[0])")
            try await Self.sign(path, count: SignedURLArguments.count(call.operands[1]), call)
        },
    ]

    /// The credential decides which forms apply: a session links to drives, and a key to buckets.
    private static func create(_ call: Invocation) async throws {
        var call = call
        call.client = try await call.fileClient()
        let hasSession = call.client?.drives != nil
        let forms = hasSession ? ShareLinkCommand.forms : Self.bucketForms
        let others = hasSession ? Self.bucketForms : ShareLinkCommand.forms
        let use =
            hasSession
            ? "buckets, which require an access key"
            : "drives; run holdfast login and unset HOLDFAST_KEY"
        for name in others.flatMap(\.syntax.options).map(\.name)
        where call.options.isGiven(name) && !forms.contains(where: { $0.syntax.accepts(name) }) {
            throw CommandError.usage("option '--\(name)' is only for links to \(use)")
        }
        try await forms.run(call)
    }

    /// Prints a signed URL, or `count` numbered ones.
    private static func sign(_ path: RemotePath, count: Int?, _ call: Invocation) async throws {
        let wanted = try SignedURLArguments.read(call, for: path)
        guard !path.key.isEmpty || wanted.scope == .prefix || count != nil else {
            throw CommandError.usage("\(path) is a bucket; pass --prefix to link to all of it")
        }
        let client = try await call.fileClient()
        let urls =
            if let count {
                try await client.signedURLs.create(wanted, count: count)
            } else {
                [try await client.signedURLs.create(wanted)]
            }
        if count == nil, wanted.scope == .exact, wanted.methods == ["GET"] {
            try await Self.checkTarget(of: urls[0], wanted.path, client)
        }
        let isList = call.options.flag("list")
        let lines = urls.map { (isList ? $0.target : $0.url) + "\n" }
        try ExitStatus.check(ExitStatus.writing(lines.joined()))
    }

    /// Warns if a new link doesn't lead to an object.
    private static func checkTarget(
        of link: IssuedURL, _ path: RemotePath, _ client: FileClient
    ) async throws {
        guard try await client.objects.metadata(path) != nil else {
            // Linking to a future object is allowed, but a typo is more likely.
            return ErrorLine.note("\(path) doesn't exist yet; the link will work once it does")
        }
        guard try await !client.signedURLs.hasTarget(link) else { return }
        ErrorLine.note(
            "the link can't access \(path). If \(path.bucket) is a drive, run holdfast login, "
                + "unset HOLDFAST_KEY and create the link again")
    }

    /// A link signed by the cluster, or a CloudFront-style URL signed by an application.
    enum GivenURL {
        case own(ParsedSignedURL)
        case signed(CloudFrontURL)
    }

    /// Parses the URL operand of `show` or `revoke`.
    static func url(_ text: String) throws -> GivenURL {
        if let signed = CloudFrontURL(text) { return .signed(signed) }
        do { return .own(try ParsedSignedURL(text)) } catch {
            guard text.contains("/s/") else { throw CommandError.usage("\(error)") }
            throw CommandError.usage(
                "this is a link to a drive; use holdfast link PATH --list to find it, and "
                    + "--revoke ID to revoke it")
        }
    }

    static func revoke(_ call: Invocation) async throws {
        let (options, environment) = (call.options, call.environment)
        guard options.flag("all") else {
            let url = try Self.url(call.operands[0])
            let urls = try await Self.ownedURLs(options, environment)
            switch url {
            case .own(let url): try await urls.revoke(url)
            case .signed(let url): try await urls.revoke(url)
            }
            Terminal.write("link revoked; takes effect within a second\n", to: .output)
            return
        }
        let path = try ClientCommand.path(call.operands[0])
        guard path.isBucket else {
            throw CommandError.usage("\(path) is not a bucket; --all applies to a whole bucket")
        }
        let urls = try await Self.ownedURLs(options, environment)
        try await urls.revokeAll(into: path.bucket)
        Terminal.write(
            "revoked all links to \(path.bucket); takes effect within a second. URLs from "
                + "external signers stay valid until their key is revoked (holdfast help "
                + "signers)\n",
            to: .output)
    }

    /// Returns the client for revoking links to buckets, which requires an access key.
    private static func ownedURLs(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> SignedURLClient {
        let client = try await ClientCommand.client(options, environment)
        guard client.drives == nil else {
            throw CommandError.usage(
                "revoking links to buckets requires an access key (HOLDFAST_KEY)")
        }
        return client.signedURLs
    }

    // MARK: - Show

    private struct Report: Encodable {
        let link: SignedURLDetails
        let valid: Bool
        let reason: String?
    }

    /// Prints a link's policy. The exit status is 5 if the link isn't valid.
    static func show(
        _ url: GivenURL, _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> Int32 {
        let now = environment.wallClock
        let client = try await ClientCommand.client(options, environment) {
            // The signature covers the host, so only the edge in the URL can verify it.
            if case .signed(let url) = url { $0.edges = [url.edge] }
        }
        let details: SignedURLDetails
        let validity: SignedURLValidity
        switch url {
        case .own(let url):
            details = SignedURLDetails(url, now: now)
            validity = try await client.signedURLs.validity(of: url)
        case .signed(let url):
            details = SignedURLDetails(url)
            validity = try await client.signedURLs.validity(of: url)
        }
        var reason: String?
        if case .refused(let text) = validity { reason = text }
        let shown = Report(link: details, valid: reason == nil, reason: reason)
        let text = options.flag("json") ? JSONLine.text(shown) : Self.text(shown, now)
        guard Terminal.write(text, to: .output) else { return ExitStatus.failure }
        return reason == nil ? ExitStatus.success : ExitStatus.denied
    }

    private static func text(_ shown: Report, _ now: Timestamp) -> String {
        let link = shown.link
        let verbs = link.methods.map {
            ["GET": "read", "PUT": "write", "DELETE": "delete"][$0] ?? $0
        }
        let place =
            switch link.scope {
            case .exact: link.target
            case .prefix: "everything in \(link.target)"
            case .pattern: "paths matching \(link.target)"
            }
        let left = link.expirySeconds - now.seconds
        let remaining = left > 0 ? ", in \(TransferText.span(seconds: UInt64(left)))" : ""
        var rows = [["target", place], ["allows", verbs.joined(separator: ", ")]]
        if let starts = link.starts { rows.append(["starts", ListTime.exact(starts)]) }
        rows.append(["expires", ListTime.exact(link.expires) + remaining])
        if let network = link.network { rows.append(["network", network]) }
        if let limit = link.bodyLimitBytes { rows.append(["limit", "\(limit) bytes per upload"]) }
        if link.version != nil {
            rows.append(["version", "only the one that was current when the link was created"])
        }
        return ListedRows.text(rows + [["valid", shown.reason.map { "no: \($0)" } ?? "yes"]])
    }
}

enum SignedURLArguments {
    private static let defaultExpirySeconds: Int64 = 3600
    private static let methods = ["GET", "HEAD", "PUT", "DELETE"]
    private static let bodyMebibytesRange = 1...4_194_304

    /// Returns the terms of a link to `path`.
    static func read(_ call: Invocation, for path: RemotePath) throws -> SignedURLOptions {
        let (options, now) = (call.options, call.environment.wallClock)
        var wanted = SignedURLOptions(path, expiresInSeconds: Self.defaultExpirySeconds)
        let sources = SettingSources(options: options)
        if let seconds = try options.lifetime(in: SignedURLOptions.expiresRange, from: now) {
            wanted.expiresInSeconds = seconds
        }
        wanted.startsInSeconds =
            try sources.seconds("starts", in: SignedURLOptions.expiresRange) ?? 0
        if let bytes = try sources.size("max-mib", mebibytes: Self.bodyMebibytesRange) {
            wanted.bodyLimitBytes = bytes
        }
        if let methods = options.value("method") {
            wanted.methods = SettingSources.list(methods).map { $0.uppercased() }
            for method in wanted.methods where !Self.methods.contains(method) {
                throw CommandError.usage(
                    "--method: \(method) is not one of \(Self.methods.joined(separator: ", "))")
            }
        }
        wanted.network = options.value("network")
        wanted.isForCurrentVersion = options.flag("current")
        if options.flag("prefix") { wanted.scope = .prefix }
        return wanted
    }

    static func count(_ text: String) throws -> Int {
        guard let count = Int(text), (1...SignedURLOptions.maxURLs).contains(count) else {
            throw CommandError.usage(
                "invalid count '\(text)': expected an integer from 1 to "
                    + "\(SignedURLOptions.maxURLs)"
            )
        }
        return count
    }
}
