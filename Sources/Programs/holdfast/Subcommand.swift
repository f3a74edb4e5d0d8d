import FileClient
import IORuntime
import Primitives
import Settings

/// A subcommand of `holdfast`. To add one, write a file and add a line to `all`.
///
/// Every run of the program creates all of them. So help pages, verbs and parsers are computed only
/// when they are used: those of all commands would take a quarter of a short command's time.
struct Subcommand: Sendable {
    let name: String
    /// A short description for the command list.
    let summary: String
    private let makeHelp: @Sendable () -> String
    private let makeCompletions: @Sendable () -> [String]
    private let makeParser: @Sendable () -> OptionParser
    /// The number of event loops, each with its own thread.
    let loopCount: @Sendable (ParsedOptions) -> Int
    /// Whether those serve only clients. See `LoopRoles`.
    let separatesRoles: Bool
    /// Whether `--json` follows the rules of `Results`.
    let isForOperators: Bool
    /// Runs the command and returns its exit status.
    let run: @Sendable (ParsedOptions, RealEnvironment) async throws -> Int32

    init(
        name: String, summary: String, help: @autoclosure @escaping @Sendable () -> String,
        completions: @autoclosure @escaping @Sendable () -> [String] = [],
        parser: @autoclosure @escaping @Sendable () -> OptionParser,
        loopCount: @escaping @Sendable (ParsedOptions) -> Int = { _ in 1 },
        separatesRoles: Bool = false, isForOperators: Bool = false,
        run: @escaping @Sendable (ParsedOptions, RealEnvironment) async throws -> Int32
    ) {
        self.name = name
        self.summary = summary
        self.makeHelp = help
        self.makeCompletions = completions
        self.makeParser = parser
        self.loopCount = loopCount
        self.separatesRoles = separatesRoles
        self.isForOperators = isForOperators
        self.run = run
    }

    /// The help page, at most 24 lines of 80 columns.
    var help: String { self.makeHelp() }
    /// The words that shells complete after the name.
    var completions: [String] { self.makeCompletions() }
    var parser: OptionParser { self.makeParser() }

    /// All commands, in the order in which `holdfast help` lists them.
    static let all: [Subcommand] = [
        PutCommand.subcommand,
        GetCommand.subcommand,
        CatCommand.subcommand,
        SyncCommand.subcommand,
        ListCommand.subcommand,
        SearchCommand.subcommand,
        CopyCommand.copy,
        CopyCommand.move,
        JobsCommand.subcommand,
        MakeFolderCommand.subcommand,
        RemoveCommand.subcommand,
        VersionsCommand.subcommand,
        TrashCommand.subcommand,
        RewindCommand.subcommand,
        StatCommand.subcommand,
        DiskUsageCommand.subcommand,
        UsageCommand.subcommand,
        LocksCommand.subcommand,
        ShareCommand.subcommand,
        ShareCommand.unshare,
        LinkCommand.subcommand,
        LinksCommand.subcommand,
        WebhookCommand.subcommand,
        LoginCommand.subcommand,
        LoginCommand.logout,
        WhoAmICommand.subcommand,
        MailCommand.subcommand,
        StatusCommand.subcommand,
        LogLevelCommand.subcommand,
        ThrottleCommand.subcommand,
        ScrubCommand.subcommand,
        VerifyCommand.subcommand,
        DamageCommand.subcommand,
        ScanCommand.subcommand,
        ServerCommand.subcommand,
        InitCommand.subcommand,
        NodeCommand.subcommand,
        DiskCommand.subcommand,
        CacheCommand.subcommand,
        UpgradeCommand.subcommand,
        LayoutCommand.subcommand,
        CodingCommand.subcommand,
        SlotsCommand.subcommand,
        ClockCommand.subcommand,
        KeyCommand.subcommand,
        BucketCommand.subcommand,
        AccessCommand.subcommand,
        UserCommand.subcommand,
        TeamCommand.subcommand,
        ConfigCommand.subcommand,
        AuditCommand.subcommand,
        BackupCommand.subcommand,
        ExportCommand.subcommand,
        ClusterCommand.subcommand,
        CompletionCommand.subcommand,
    ]
}

extension Subcommand {
    /// Declares a subcommand that consists of verbs.
    ///
    /// - Parameter shared: Options with a value that all verbs accept. One that some verbs declare
    ///   is accepted only by those.
    /// - Parameter isForOperators: Gives every verb `--json`.
    init(
        name: String, summary: String, help: @autoclosure @escaping @Sendable () -> String,
        verbs: @autoclosure @escaping @Sendable () -> [Verb], shared: [String] = [],
        isForOperators: Bool = true, loopCount: Int = 1
    ) {
        self.init(
            name: name, summary: summary,
            help: isForOperators ? Self.mentioningJSON(help()) : help(),
            completions: verbs().names,
            parser: verbs().parser(shared: shared, flags: isForOperators ? ["json"] : []),
            loopCount: { _ in loopCount }, isForOperators: isForOperators,
            run: { options, environment in
                let (verb, operands) = try verbs().select(options, of: name)
                try await verb.run(
                    Invocation(
                        command: name, operands: operands, options: options,
                        environment: environment))
                return Results.end()
            })
    }

    private static let maxHelpLines = 24

    /// Adds a line below the usage. On a full page, it takes the place of the empty one.
    private static func mentioningJSON(_ help: String) -> String {
        var lines = help.splitBytes(separator: "\n", omittingEmptySubsequences: false).map {
            String($0)
        }
        guard let gap = lines.firstIndex(of: "") else { return help }
        if lines.count > Self.maxHelpLines { lines.remove(at: gap) }
        lines.insert("       (for scripts, add --json; see holdfast help json)", at: gap)
        return lines.joined(separator: "\n")
    }
}

/// The exit statuses. Scripts depend on them, so they must not change.
enum ExitStatus {
    static let success: Int32 = 0
    static let failure: Int32 = 1
    static let usage: Int32 = 2
    /// Some files failed. Each is reported on standard error.
    static let partialFailure: Int32 = 3
    static let notFound: Int32 = 4
    static let denied: Int32 = 5
    /// No edge is reachable. The command may succeed later.
    static let unavailable: Int32 = 6

    /// Stops the command without a further message, unless `status` is success.
    static func check(_ status: Int32) throws {
        if status != Self.success { throw CommandError("", status: status) }
    }

    /// Writes a command's result to standard output, and returns `failure` if that is closed.
    static func writing(_ text: String) -> Int32 {
        Terminal.write(text, to: .output) ? Self.success : Self.failure
    }

    /// Returns the status after a transfer of many files.
    ///
    /// - Parameter first: The first error that was reported.
    static func of(_ counts: TransferProgress.Counts, first: FileClientError?) -> Int32 {
        guard counts.filesFailed > 0 else { return Self.success }
        if counts.filesDone + counts.filesUnchanged > 0 { return Self.partialFailure }
        return first.map(Self.of) ?? Self.failure
    }

    static func of(_ error: FileClientError) -> Int32 {
        if case .retriesExhausted = error { return Self.unavailable }
        if case .noSuchObject = error { return Self.notFound }
        if case .isFolder(let path) = error, path.home == .bucket { return Self.notFound }
        if case .noSuchVersion = error { return Self.notFound }
        if case .noVersionToRestore = error { return Self.notFound }
        if case .noSuchFile = error { return Self.notFound }
        if case .noSuchDrive = error { return Self.notFound }
        if case .notInTrash = error { return Self.notFound }
        if case .sessionExpired = error { return Self.denied }
        if case .refused(let refusal, _) = error {
            if refusal.status == 404 { return Self.notFound }
            if refusal.status == 403 { return Self.denied }
        }
        return Self.failure
    }
}

/// How a command failed: its message, exit status and code.
struct CommandError: Error, CustomStringConvertible {
    /// Empty if the failure has already been reported.
    var description: String
    let exitStatus: Int32
    var code: ErrorCode

    init(_ description: String, status: Int32, code: ErrorCode? = nil) {
        self.description = description
        self.exitStatus = status
        self.code = code ?? ErrorCode.of(status: status)
    }

    /// Converts whatever a command throws.
    init(_ error: any Error) {
        switch error {
        case let error as CommandError: self = error
        case let error as FileClientError: self.init("\(error)", status: ExitStatus.of(error))
        case is SettingsError, is TypedFileError: self = .usage("\(error)")
        default: self = .failed("\(error)")
        }
        if self.code == .failed { self.code = ErrorCode.of(error) }
    }

    /// Reports invalid arguments.
    static func usage(_ text: String) -> Self { Self(text, status: ExitStatus.usage) }

    static func failed(_ text: String, code: ErrorCode = .failed) -> Self {
        Self(text, status: ExitStatus.failure, code: code)
    }

    static func unknownCommand(_ word: String, of command: String, _ verbs: [String]) -> Self {
        let advice =
            Suggestion.nearest(to: word, among: verbs).map(Suggestion.question)
            ?? "; expected one of: " + verbs.joined(separator: ", ")
        return .usage("unknown command '\(word)' for 'holdfast \(command)'" + advice)
    }

    /// Reports an option that was passed to a command that doesn't use it.
    static func option(_ name: String, requires use: String) -> Self {
        .usage("option '--\(name)' can only be used with \(use)")
    }
}

enum OutputLine {
    private static var stream: Terminal.Stream { Results.isJSON ? .errors : .output }

    /// Writes a line to standard output unchanged. The caller escapes text that users control.
    static func write(_ text: String) { Terminal.write(text + "\n", to: Self.stream) }

    /// Writes a line with its control characters escaped, and fails if the output is closed.
    static func report(_ text: String) throws {
        let isWritten = Terminal.write(TransferText.printable(text) + "\n", to: Self.stream)
        try ExitStatus.check(isWritten ? ExitStatus.success : ExitStatus.failure)
    }
}

enum ErrorLine {
    /// Writes a notice to standard error.
    static func note(_ text: String) {
        Terminal.write("holdfast: \(TransferText.printable(text))\n", to: .errors)
    }

    /// Writes an error to standard error as a single line, escaping control characters.
    static func write(_ text: String, code: ErrorCode = .failed) {
        Results.noteError()
        let message = TransferText.printable(text)
        let object: JSONLine.Object = ["error": code.rawValue, "message": message]
        Terminal.write(Results.isJSON ? JSONLine.text(object) : "error: \(message)\n", to: .errors)
    }
}
