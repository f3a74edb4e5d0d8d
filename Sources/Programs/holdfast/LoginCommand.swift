import Cryptography
import FileClient
import Formats
import HTTPTransport
import IORuntime
import Primitives
import Settings
import Telemetry

/// `holdfast login` and `holdfast logout`: manage the session saved on this machine.
enum LoginCommand {
    static let subcommand = Subcommand(
        name: "login", summary: "sign in and out; show the user; choose email",
        help: """
            Usage: holdfast login [URL[,URL…]] [OPTIONS]

            Sign in at a server, such as https://files.example.com, with your password or
            in a browser. put, get, ls and the other commands then start in your drive.

            With several URLs, commands fail over from one edge to the next. The default is
            HOLDFAST_EDGES, or else the saved session's server. An access key (HOLDFAST_KEY)
            takes precedence over the session. See also holdfast help paths.

            Sensitive commands such as team delete prompt for the password again if you
            signed in more than ten minutes ago. Scripts can pass it on standard input.

              --browser             sign in with a browser on any device, as single sign-on
                                    requires. The session can use and share files, but not
                                    manage teams or buckets
              --username NAME       your username or email address, instead of a prompt
              --password-file FILE  read the password from the first line of FILE instead
                                    of prompting
              --code CODE           your two-factor authentication code, instead of a prompt
              --ca FILE             CA certificates for HTTPS, in PEM (default: HOLDFAST_CA,
                                    or else the system's)

            """,
        parser: OptionParser(
            flags: ["browser"], values: Self.passwordOptions + ["ca"], operands: 0...1,
            operandName: "URL"),
        run: { try await Self.login($0, $1) })

    private static let passwordOptions = ["username", "password-file", "code"]

    static let logout = Subcommand(
        name: "logout", summary: LoginCommand.subcommand.summary,
        help: """
            Usage: holdfast logout

            Sign out, and delete the saved session from this machine. Synced folders have
            their own sessions, for files only, until holdfast sync remove. Those that were
            added after a sign-in with a browser share its session, and stop syncing.

            """,
        parser: ClientCommand.parser(operands: 0...0, operandName: ""),
        run: { options, environment in
            let drives = try await ClientCommand.drives(options, environment, for: "logout")
            try await drives.signOut()
            guard let file = ClientSettings.sessionFile(ProgramEnvironment.variables) else {
                return ExitStatus.success
            }
            try await environment.withFiles { if try $0.exists(file) { try $0.remove(file) } }
            if ClientSettings.stateDirectory(ProgramEnvironment.variables) != nil {
                try await SyncRegistry(environment).reportLogout()
            }
            return ExitStatus.success
        })

    private static func login(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> Int32 {
        if options.flag("browser"), let name = Self.passwordOptions.first(where: options.isGiven) {
            throw CommandError.usage("option '--\(name)' cannot be used with '--browser'")
        }
        let variables = ProgramEnvironment.variables
        guard let file = ClientSettings.sessionFile(variables) else {
            throw CommandError.failed("cannot save the session: HOME is not set")
        }
        var sources = SettingSources(options: options, variables: variables)
        // The saved CA certificates are trusted only for the saved server.
        if options.operands.isEmpty, sources.find("edges") == nil {
            sources = try await environment.blocking(.disk) {
                try ClientSettings.sources(options, variables: variables, files: environment.files)
            }
        }
        let edges = try Self.edges(options.operands.first, or: sources.find("edges")?.value)
        let ca = sources.find("ca")?.value
        var authorities: String?
        if let ca {
            authorities = try await ClientCommand.read(ca, environment) {
                try TypedText.text(of: $0, mayGuess: true)
            }
        }
        let security = try ClientCommand.security(edges, authorities: authorities)
        func client(_ credentials: FileClientOptions.Credentials) -> FileClient {
            var wanted = FileClientOptions(edges: edges, credentials)
            wanted.http.proxies = ProxySettings(ofProcess: variables)
            RetryNotice(environment).attach(to: &wanted)
            return FileClient(
                environment, loop: environment.loops[0], options: wanted, security: security)
        }
        let session = try await Self.session(SignIn(client(.none)), options, environment)
        let list = edges.map(\.description).joined(separator: ",")
        var lines = ["edges = \(list)", "user = \(session.username)", "token = \(session.token)"]
        if let ca { lines.append("ca = \(InitCommand.absolute(ca))") }
        try await Self.write(lines, to: file, environment)
        Terminal.write("signed in as \(session.username)\n", to: .output)
        if ClientSettings.stateDirectory(variables) != nil {
            try await SyncRegistry(environment).renewSessions(
                with: client(.session(Redacted(session.token))), ca: ca, options)
        }
        return ExitStatus.success
    }

    /// Signs in, and prompts for whatever the options don't give.
    private static func session(
        _ signIn: SignIn, _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> SignIn.Session {
        // An empty name selects the browser, as pressing Enter at the prompt does.
        var username = options.flag("browser") ? "" : options.value("username")
        if username == nil {
            username = await Self.ask("username (or Enter to use a browser): ", environment)
        }
        guard let username else { throw CommandError.usage("pass --username NAME or --browser") }
        if username.isEmpty, !options.isGiven("username") {
            let session = try await signIn.sessionFromBrowser { await Self.open($0, environment) }
            if let session { return session }
            throw CommandError.failed("the sign-in has expired; run holdfast login again")
        }
        guard let path = options.value("password-file") else {
            guard let typed = await Self.ask("password: ", isSecret: true, environment) else {
                throw CommandError.failed("no password was entered")
            }
            return try await Self.session(signIn, (username, typed), options, environment)
        }
        var mark: String?
        let password = try await ClientCommand.read(path, environment) { bytes in
            let markBytes = bytes.count - DecodedText.droppingMark(from: bytes[...]).count
            mark = markBytes > 0 ? String(checking: bytes.prefix(markBytes)) : nil
            return try TypedText.secret(in: bytes, allowsSpaces: true)
        }
        do {
            return try await Self.session(signIn, (username, password), options, environment)
        } catch let error as FileClientError where SignIn.isWrongPassword(error) {
            if TypedText.hasSpaceAround(password) {
                throw CommandError.failed(
                    "\(error). \(path) \(TypedText.Problem.spaceAroundSecret)")
            }
            // Up to 0.3.0, a password that was set from this file was stored with its mark.
            guard let mark else { throw error }
            let session = try await Self.session(
                signIn, (username, mark + password), options, environment)
            ErrorLine.note(
                "your password begins with a byte order mark, which nobody can type; to remove it, "
                    + "an operator runs: holdfast user reset \(session.username) "
                    + "--password-file FILE"
            )
            return session
        }
    }

    private static func session(
        _ signIn: SignIn, _ user: (name: String, password: String), _ options: ParsedOptions,
        _ environment: RealEnvironment
    ) async throws -> SignIn.Session {
        func attempt(code: String?) async throws -> SignIn.Session {
            try await signIn.session(
                for: user.name, password: user.password, code: code, label: "command line")
        }
        do {
            return try await attempt(code: options.value("code"))
        } catch let error as FileClientError {
            guard !options.isGiven("code"), SignIn.asksForCode(error),
                let typed = await Self.ask("code: ", isSecret: true, environment)
            else { throw error }
            return try await attempt(code: typed)
        }
    }

    /// Shows the URL of the sign-in page, and opens it if there is a desktop.
    private static func open(_ url: String, _ environment: RealEnvironment) async {
        Terminal.write("open this page to sign in:\n\n  \(url)\n\nwaiting…\n", to: .errors)
        guard
            ["DISPLAY", "WAYLAND_DISPLAY"].contains(
                where: ProgramEnvironment.variables.keys.contains)
        else { return }
        let command = ChildCommand(
            program: "xdg-open", arguments: [url], output: .discarded, errors: .discarded)
        do { _ = try await environment.start(command) } catch { ErrorLine.note("\(error)") }
    }

    /// Parses a list of URLs. A bare host name means HTTPS, and the web app's path is ignored.
    private static func edges(_ typed: String?, or saved: String?) throws -> [EdgeAddress] {
        guard let text = typed ?? saved else {
            throw CommandError.usage("missing argument URL, such as https://files.example.com")
        }
        var edges: [EdgeAddress] = []
        for item in SettingSources.list(text) {
            let url = String("\(item)/".split(separator: "/ui/").first?.withoutTrailingSlash ?? "")
            // In settings, `host:port` means HTTP, which would expose the password here.
            let isName = typed != nil && url.first?.isLetter == true && !url.contains("://")
            guard
                let edge = (isName ? nil : EdgeAddress(url)) ?? EdgeAddress("https://\(url)")
            else {
                throw CommandError.usage(
                    "invalid edge URL '\(item)': expected https://host or http://host:port")
            }
            if !edges.contains(edge) { edges.append(edge) }
        }
        guard (1...FileClientOptions.maxEdges).contains(edges.count) else {
            throw CommandError.usage("expected 1 to \(FileClientOptions.maxEdges) edges")
        }
        return edges
    }

    /// Prompts for a line. Returns `nil` at the end of the input, or if a secret is empty.
    static func ask(
        _ prompt: String, isSecret: Bool = false, _ environment: RealEnvironment
    ) async -> String? {
        let typed = await environment.blocking(.disk) { Terminal.ask(prompt, isSecret: isSecret) }
        do {
            // The input may be a file.
            let text = try typed.map { try TypedText.text(of: Array($0.utf8)) }
            return isSecret && text == "" ? nil : text
        } catch {
            ErrorLine.note("the input \(error)")
            return nil
        }
    }

    /// Writes the session file, readable only by its owner.
    private static func write(
        _ lines: [String], to path: String, _ environment: RealEnvironment
    ) async throws {
        ProgramEnvironment.keepNewFilesPrivate()
        let text = lines.map { $0 + "\n" }.joined()
        try await environment.withFiles { files in
            let folder = path.splitBytes(separator: "/").dropLast().map { "/" + $0 }.joined()
            try files.makeDirectory(folder)
            try files.replace(path, with: Array(text.utf8))
        }
    }
}
