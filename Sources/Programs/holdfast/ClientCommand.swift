import Cryptography
import FileClient
import IORuntime
import Primitives
import Settings
import Synchronization

/// Shared by the commands that send requests to edges.
enum ClientCommand {
    /// The end of each command's help.
    static let optionsHelp = """
          --jobs N           files, or parts of large files, to transfer at once (4)
        Edges, access key and other settings: holdfast help connection

        """

    static let filterOptions = ["include", "exclude"]

    static func parser(
        flags: [String] = [], values: [String] = [], lists: [String] = [],
        operands: ClosedRange<Int>, operandName: String
    ) -> OptionParser {
        OptionParser(
            flags: flags, values: values + ClientSettings.optionNames, lists: lists,
            operands: operands, operandName: operandName)
    }

    /// The filter of `--include` and `--exclude`, in the order of the command line.
    static func filter(_ options: ParsedOptions) throws(CommandError) -> PathFilter {
        var rules: [PathFilter.Rule] = []
        for (name, value) in options.repeated {
            do throws(PathPattern.Failure) {
                rules.append(
                    PathFilter.Rule(try PathPattern(value), includes: name == "include"))
            } catch {
                throw .usage("--\(name): \(error) (see holdfast help patterns)")
            }
        }
        return PathFilter(rules)
    }

    /// Reads which files a transfer skips and verifies. The stricter option wins.
    static func readChecks(_ options: ParsedOptions, into wanted: inout TransferOptions) {
        let (same, unchanged) = (options.flag("skip-same"), options.flag("skip-unchanged"))
        wanted.verifies = options.flag("verify")
        wanted.skipsSame = same || unchanged
        wanted.trustsTimes = unchanged && !same && !wanted.verifies
    }

    /// A client with the settings of the command line, the environment and the settings file.
    ///
    /// - Parameter edge: replaces the edges of the settings.
    static func client(
        _ options: ParsedOptions, _ environment: RealEnvironment, edge: EdgeAddress? = nil
    ) async throws(CommandError) -> FileClient {
        let settings: ClientSettings
        do throws(SettingsError) {
            let files = environment.files
            settings = try await environment.blocking(.disk) { () throws(SettingsError) in
                try ClientSettings(options, variables: ProgramEnvironment.variables, files: files)
            }
        } catch {
            throw .settings(error)
        }
        var wanted = settings.options
        if let edge { wanted.edges = [edge] }
        if !options.isGiven("quiet") { wanted.waits = WaitingNotice(environment).tell }
        wanted.askForSecret = { await LoginCommand.secret($0, environment) }
        return FileClient(
            environment, loop: environment.loops[0], options: wanted,
            security: try Self.security(wanted, settings))
    }

    /// The drives of the user who is signed in, for a command that needs nothing but them.
    static func drives(
        _ options: ParsedOptions, _ environment: RealEnvironment, for command: String
    ) async throws(CommandError) -> DriveClient {
        let client: FileClient
        do throws(CommandError) {
            client = try await Self.client(options, environment)
        } catch .settings(.missing) {
            throw .usage("\(command) needs a session: holdfast login URL --username NAME")
        }
        if let drives = client.drives { return drives }
        throw .usage(
            "\(command) needs the session of holdfast login, but the access key "
                + "\(client.accessKey ?? "") is set and is used instead; unset HOLDFAST_KEY")
    }

    /// The file or folder of a drive that a path names. Nil for a path in a bucket, and for a
    /// client with an access key.
    static func driveFile(
        _ path: String, _ client: FileClient
    ) async throws(CommandError) -> DriveFile? {
        do throws(FileClientError) { return try await client.drives?.find(path) } catch {
            throw .transfer(error)
        }
    }

    private static func security(
        _ options: FileClientOptions, _ settings: ClientSettings
    ) throws(CommandError) -> (any ChannelSecurity)? {
        guard let edge = options.edges.first(where: \.isSecure) else { return nil }
        return try Self.security(edge, authorities: settings.authorities)
    }

    /// - Parameter authorities: in PEM; nil: the system's.
    static func security(
        _ edge: EdgeAddress, authorities: String?
    ) throws(CommandError) -> (any ChannelSecurity)? {
        guard edge.isSecure else { return nil }
        do throws(CertificateError) {
            return try TLSChannelSecurity.doors(
                trust: authorities.map { .authorities($0) } ?? .system)
        } catch {
            throw .failed("HOLDFAST_CA: \(Self.sentence(error))")
        }
    }

    private static func sentence(_ error: CertificateError) -> String {
        switch error {
        case .unreadable(_, let reason): "the file holds no certificate in PEM (\(reason))"
        case .notAnAuthority: "the certificate is not that of an authority"
        case .keyMismatch: "the key is not the certificate's"
        case .badName(let name): "\(name) is not the name of a host"
        case .openSSL(let call, let reason): "\(call) failed: \(reason)"
        }
    }

    static func path(_ text: String) throws(CommandError) -> RemotePath {
        if let path = RemotePath(text) { return path }
        if text.hasBytePrefix("s3://") { throw .usage("\(text): write it without s3://") }
        throw .usage(
            "\(text) is not BUCKET or BUCKET/KEY: a bucket's name has 3 to 63 small letters, digits, "
                + "dots and hyphens, and a key at most \(RemotePath.keyLimitBytes) bytes")
    }

    /// An object, not a whole bucket.
    static func object(_ text: String) throws(CommandError) -> RemotePath {
        let path = try Self.path(text)
        guard !path.isBucket else { throw .usage("\(text) is a bucket; BUCKET/KEY is wanted") }
        return path
    }

    /// The paths of a command that finds out first which of them lead into drives.
    static func paths(
        _ texts: some Sequence<String>, _ client: FileClient
    ) async throws(CommandError) -> [RemotePath] {
        var paths: [RemotePath] = []
        for text in texts {
            let path = try Self.path(text)
            guard path.home != .sharedDrive || client.drives != nil else {
                throw .usage(
                    "\(text) is shared with a user; it needs the session of holdfast login, and no "
                        + "access key (HOLDFAST_KEY)")
            }
            do throws(FileClientError) { paths.append(try await client.located(path)) } catch {
                throw .transfer(error)
            }
        }
        return paths
    }

    static func path(
        _ text: String, _ client: FileClient
    ) async throws(CommandError) -> RemotePath {
        try await Self.paths([text], client)[0]
    }

    /// The first line of the file that an option names; nil without the option.
    static func firstLine(
        ofFile option: String, _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws(CommandError) -> String? {
        guard let path = options.value(option) else { return nil }
        let text = try await Self.text(ofFile: path, environment)
        guard let line = text.split(whereSeparator: \.isNewline).first else {
            throw .failed("\(path): the first line is empty")
        }
        return String(line)
    }

    static func text(
        ofFile path: String, _ environment: RealEnvironment
    ) async throws(CommandError) -> String {
        let files = environment.files
        do throws(FileError) {
            let bytes = try await environment.blocking(.disk) { () throws(FileError) in
                try files.contents(of: path)
            }
            return String(decoding: bytes, as: UTF8.self)
        } catch { throw .transfer(.file(error)) }
    }

    /// On SIGINT or SIGTERM, cleans up and ends the program. The caller closes the stream when nothing is left to clean.
    ///
    /// - Parameter result: what the user should know about the work that was done.
    static func endingOnSignal(
        _ environment: RealEnvironment, result: @escaping @Sendable () -> String,
        _ cleanUp: @escaping @Sendable () async -> Void
    ) async throws(CommandError) -> SignalStream {
        let signals: SignalStream
        do throws(StreamError) {
            signals = try await environment.catchSignals([.interrupt, .terminate])
        } catch {
            throw .failed("signals cannot be caught: \(error)")
        }
        environment.loops[0].spawn {
            guard let signal = await signals.next() else { return }
            let end: @Sendable () -> Never = {
                environment.terminate(
                    status: 128 + signal.rawValue, reason: "interrupted; \(result())")
            }
            environment.loops[0].spawn {
                // An edge that does not answer must not delay the end.
                do { try await environment.loops[0].sleep(for: .seconds(3)) } catch {}
                end()
            }
            await cleanUp()
            end()
        }
        return signals
    }

    /// Runs a transfer and shows its progress. On SIGINT or SIGTERM, removes the temporary files
    /// and ends the program.
    static func running(
        _ client: FileClient, _ environment: RealEnvironment, _ display: ProgressDisplay,
        _ work: () async throws(FileClientError) -> Void
    ) async throws(CommandError) {
        let signals = try await Self.endingOnSignal(
            environment, result: { display.standing ?? "what was done stays done" }
        ) {
            await client.removePartialFiles()
            display.end(saysStanding: false)
            await client.abandonStreams()
        }
        display.begin()
        defer {
            display.end()
            signals.close()
        }
        do throws(FileClientError) { try await work() } catch { throw .transfer(error) }
        display.sayWhetherIdle()
    }
}

/// Reports now and then that requests fail and are retried, so that the program does not seem to
/// hang.
final class WaitingNotice: Sendable {
    private static let firstPause: Duration = .seconds(1)
    private static let interval: Duration = .seconds(15)

    private let environment: RealEnvironment
    private let next = Mutex<Instant?>(nil)

    init(_ environment: RealEnvironment) { self.environment = environment }

    func tell(_ trouble: EdgeTrouble) {
        let now = self.environment.now
        let isDue = self.next.withLock { next in
            let due = next ?? now + Self.firstPause
            next = now >= due ? now + Self.interval : due
            return now >= due
        }
        guard isDue else { return }
        // Clears the progress bar, which is drawn again.
        let clearing = Terminal.isTerminal(.errors) ? "\r\u{1B}[K" : ""
        let text = TransferText.printable("waiting: the edge \(trouble); asking again")
        Terminal.write("\(clearing)\(text)\n", to: .errors)
    }
}
