import Cryptography
import FileClient
import IORuntime
import Primitives
import Settings
import Telemetry

/// `holdfast login` and `holdfast logout`: manage the session saved on this machine.
enum LoginCommand {
    static let subcommand = Subcommand(
        name: "login", summary: "sign in, sign out, and show who is signed in",
        help: """
            Usage: holdfast login URL[,URL…] --username NAME [OPTIONS]

            Sign in at an edge, such as https://files.example.com. put, get, ls and the
            other commands then start in your drive:

              holdfast put report.pdf documents/

            With several URLs, commands fail over from one edge to the next. Without a URL,
            HOLDFAST_EDGES is used. An access key (HOLDFAST_KEY) takes precedence over the
            session. See also holdfast help paths.

            Sensitive commands such as team delete prompt for the password again if you
            signed in more than ten minutes ago. Scripts can pass it on standard input.

              --username NAME       your username or email address
              --password-file FILE  read the password from the first line of FILE instead
                                    of prompting
              --code CODE           your two-factor authentication code, instead of a prompt
              --ca FILE             CA certificates for HTTPS, in PEM (default: HOLDFAST_CA,
                                    or else the system's)

            """,
        parser: OptionParser(
            values: ["username", "password-file", "code", "ca"], operands: 0...1,
            operandName: "URL"),
        run: { options, environment in
            let edges = try Self.edges(options)
            guard let username = options.value("username") else {
                throw CommandError.usage("missing option '--username'")
            }
            let variables = ProgramEnvironment.variables
            guard let file = ClientSettings.sessionFile(variables) else {
                throw CommandError.failed("cannot save the session: HOME is not set")
            }
            let password = try await Self.password(options, environment)
            let ca = SettingSources(options: options, variables: variables).find("ca")?.value
            var authorities: String?
            if let file = ca {
                authorities = try await ClientCommand.text(ofFile: file, environment)
            }
            let security = try ClientCommand.security(
                edges.first(where: \.isSecure) ?? edges[0], authorities: authorities)
            typealias Session = (token: String, username: String)
            func signIn(code: String?) async throws(FileClientError) -> Session {
                try await SignIn.session(
                    for: username, password: password, code: code, label: "command line", at: edges,
                    environment, loop: environment.loops[0], security: security)
            }
            let session: Session
            let code = options.value("code")
            do throws(FileClientError) { session = try await signIn(code: code) } catch {
                guard code == nil, SignIn.asksForCode(error),
                    let typed = await Self.secret("code: ", environment)
                else { throw error }
                session = try await signIn(code: typed)
            }
            let list = edges.map(\.description).joined(separator: ",")
            var lines = [
                "edges = \(list)", "user = \(session.username)", "token = \(session.token)",
            ]
            if let ca { lines.append("ca = \(InitCommand.absolute(ca))") }
            try await Self.write(lines, to: file, environment)
            Terminal.write("signed in as \(session.username)\n", to: .output)
            let client = FileClient(
                environment, loop: environment.loops[0],
                options: FileClientOptions(edges: edges, .session(Redacted(session.token))),
                security: security)
            if ClientSettings.stateDirectory(variables) != nil {
                try await SyncRegistry(environment).renewSessions(with: client, ca: ca, options)
            }
            return ExitStatus.success
        })

    static let logout = Subcommand(
        name: "logout", summary: LoginCommand.subcommand.summary,
        help: """
            Usage: holdfast logout

            Sign out, and delete the saved session from this machine. Synced folders have
            their own sessions, for files only, until holdfast sync remove.

            """,
        parser: ClientCommand.parser(operands: 0...0, operandName: ""),
        run: { options, environment in
            let drives = try await ClientCommand.drives(options, environment, for: "logout")
            let files = environment.files
            try await drives.signOut()
            guard let file = ClientSettings.sessionFile(ProgramEnvironment.variables) else {
                return ExitStatus.success
            }
            try await environment.blocking(.disk) {
                if try files.status(file) != nil { try files.remove(file) }
            }
            if ClientSettings.stateDirectory(ProgramEnvironment.variables) != nil,
                try await !SyncRegistry(environment).folders().isEmpty
            {
                ErrorLine.note("synced folders stay signed in until holdfast sync remove")
            }
            return ExitStatus.success
        })

    /// Returns the edges from the command line, or else from the environment.
    private static func edges(_ options: ParsedOptions) throws -> [EdgeAddress] {
        let variable = SettingSources.variable(for: "edges")
        guard let text = options.operands.first ?? ProgramEnvironment.variables[variable],
            !text.isEmpty
        else { throw CommandError.usage("missing argument URL, and \(variable) is not set") }
        var edges: [EdgeAddress] = []
        for item in SettingSources.list(text) {
            guard let edge = EdgeAddress(item) else {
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

    /// Prompts for a secret without echoing it. Returns `nil` if there is no input.
    static func secret(_ prompt: String, _ environment: RealEnvironment) async -> String? {
        let typed = await environment.blocking(.disk) { Terminal.readSecret(prompt: prompt) }
        return typed?.split(whereSeparator: \.isNewline).first.map(String.init)
    }

    private static func password(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> String {
        let inFile = try await ClientCommand.firstLine(
            ofFile: "password-file", options, environment)
        if let inFile { return inFile }
        guard let typed = await Self.secret("password: ", environment) else {
            throw CommandError.failed("no password was entered")
        }
        return typed
    }

    /// Writes the session file, readable only by its owner.
    private static func write(
        _ lines: [String], to path: String, _ environment: RealEnvironment
    ) async throws {
        ProgramEnvironment.keepNewFilesPrivate()
        let files = environment.files
        let text = lines.map { $0 + "\n" }.joined()
        try await environment.blocking(.disk) {
            let folder = path.splitBytes(separator: "/").dropLast().map { "/" + $0 }.joined()
            try files.makeDirectory(folder)
            try files.replace(path, with: Array(text.utf8))
        }
    }
}
