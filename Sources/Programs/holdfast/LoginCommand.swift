import Cryptography
import FileClient
import IORuntime
import Primitives
import Settings

/// `holdfast login`: signs a user in on this machine.
enum LoginCommand {
    static let subcommand = Subcommand(
        name: "login", summary: "sign in and out, to use your drive",
        help: """
            holdfast login URL[,URL…] --username NAME [--password-file FILE] [--ca FILE]

            Signs in at an edge, such as https://files.example.com. Afterwards put, get, ls,
            cat, cp, mv, rm, stat and du work on your drive: NAME is its first name, as in
            holdfast put photos NAME/photos. See also holdfast help drives. An access key
            (HOLDFAST_KEY) is used instead if there is one.

            If you name several edges, all commands use the next one when one fails. Without
            URL, the command takes those in HOLDFAST_EDGES.

            Ten minutes after you sign in, sensitive commands such as team delete ask for
            the password again. Scripts can pass it on standard input.

              --username NAME       who signs in
              --password-file FILE  the first line of FILE is the password. Without it the
                                    command asks for the password
              --code CODE           of your second factor. Without it the command asks for
                                    the code if you have one
              --ca FILE             certificate authorities for https, in PEM (the system's)

            """,
        parser: OptionParser(
            values: ["username", "password-file", "code", "ca"], operands: 0...1,
            operandName: "URL"),
        run: { options, environment async throws(CommandError) in
            let edges = try Self.edges(options)
            guard let username = options.value("username") else {
                throw .usage("--username is missing")
            }
            let variables = ProgramEnvironment.variables
            guard let file = ClientSettings.sessionFile(variables) else {
                throw .failed("HOME is not set, so there is no place for the session")
            }
            let password = try await Self.password(options, environment)
            var authorities: String?
            if let file = options.value("ca") {
                authorities = try await ClientCommand.text(ofFile: file, environment)
            }
            let security = try ClientCommand.security(
                edges.first(where: \.isSecure) ?? edges[0], authorities: authorities)
            func token(code: String?) async throws(FileClientError) -> String {
                try await SignIn.token(
                    for: username, password: password, code: code, label: "command line", at: edges,
                    environment, loop: environment.loops[0], security: security)
            }
            let session: String
            do throws(FileClientError) {
                let code = options.value("code")
                do throws(FileClientError) { session = try await token(code: code) } catch {
                    guard code == nil, SignIn.asksForCode(error),
                        let typed = await Self.secret("code: ", environment)
                    else { throw error }
                    session = try await token(code: typed)
                }
            } catch { throw .transfer(error) }
            let list = edges.map(\.description).joined(separator: ",")
            var lines = ["edges = \(list)", "user = \(username)", "token = \(session)"]
            if let ca = options.value("ca") { lines.append("ca = \(ca)") }
            try await Self.write(lines, to: file, environment)
            Terminal.write("signed in as \(username)\n", to: .output)
            return ExitStatus.done
        })

    static let signingOut = Subcommand(
        name: "logout", summary: "sign in and out, to use your drive",
        help: """
            holdfast logout

            Ends the session of holdfast login, and removes it from this machine.

            """,
        parser: ClientCommand.parser(operands: 0...0, operandName: ""),
        run: { options, environment async throws(CommandError) in
            let drives = try await ClientCommand.drives(options, environment, for: "logout")
            let files = environment.files
            do throws(FileClientError) { try await drives.signOut() } catch {
                throw .transfer(error)
            }
            guard let file = ClientSettings.sessionFile(ProgramEnvironment.variables) else {
                return ExitStatus.done
            }
            do throws(FileError) {
                try await environment.blocking(.disk) { () throws(FileError) in
                    if try files.status(file) != nil { try files.remove(file) }
                }
            } catch { throw .failed("\(error)") }
            return ExitStatus.done
        })

    /// The edges on the command line, or those of the environment.
    private static func edges(_ options: ParsedOptions) throws(CommandError) -> [EdgeAddress] {
        let variable = SettingSources.variable(for: "edges")
        guard let text = options.operands.first ?? ProgramEnvironment.variables[variable],
            !text.isEmpty
        else { throw .usage("URL is missing, and \(variable) is not set") }
        var edges: [EdgeAddress] = []
        for item in SettingSources.list(text) {
            guard let edge = EdgeAddress(item) else {
                throw .usage("\(item) is no edge: https://host, or http://host:port")
            }
            if !edges.contains(edge) { edges.append(edge) }
        }
        guard (1...FileClientOptions.maxEdges).contains(edges.count) else {
            throw .usage("give 1 to \(FileClientOptions.maxEdges) edges")
        }
        return edges
    }

    /// What a user types at the terminal; nil without one.
    static func secret(_ prompt: String, _ environment: RealEnvironment) async -> String? {
        let typed = await environment.blocking(.disk) { Terminal.readSecret(prompt: prompt) }
        return typed?.split(whereSeparator: \.isNewline).first.map(String.init)
    }

    private static func password(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws(CommandError) -> String {
        let inFile = try await ClientCommand.firstLine(
            ofFile: "password-file", options, environment)
        if let inFile { return inFile }
        guard let typed = await Self.secret("password: ", environment) else {
            throw .failed("there is no password")
        }
        return typed
    }

    /// The file can be read by its owner alone.
    private static func write(
        _ lines: [String], to path: String, _ environment: RealEnvironment
    ) async throws(CommandError) {
        ProgramEnvironment.keepNewFilesPrivate()
        let files = environment.files
        let text = lines.map { $0 + "\n" }.joined()
        do throws(FileError) {
            try await environment.blocking(.disk) { () throws(FileError) in
                let folder = path.splitBytes(separator: "/").dropLast().map { "/" + $0 }.joined()
                try files.makeDirectory(folder)
                try files.replace(path, with: Array(text.utf8))
            }
        } catch { throw .failed("\(error)") }
    }
}
