import FileClient
import IORuntime
import Settings

/// A command of the program. A new one is a file and a line in `all`.
struct Subcommand: Sendable {
    let name: String
    /// Half a line, for the list of commands.
    let summary: String
    /// Fits a screen of 24 lines of 80 columns.
    let help: String
    /// The words that may follow the name; empty if there is no choice.
    var verbs: [String] = []
    let parser: OptionParser
    /// The number of event loops, each with its thread.
    var loopCount: @Sendable (ParsedOptions) -> Int = { _ in 1 }
    /// Returns the exit status.
    let run: @Sendable (ParsedOptions, RealEnvironment) async throws(CommandError) -> Int32

    /// In the order of the list that `holdfast help` prints.
    static let all: [Subcommand] = [
        PutCommand.subcommand,
        GetCommand.subcommand,
        ListCommand.subcommand,
        CatCommand.subcommand,
        CopyCommand.copy,
        CopyCommand.move,
        RemoveCommand.subcommand,
        VersionsCommand.subcommand,
        TrashCommand.subcommand,
        StatCommand.subcommand,
        UsageCommand.subcommand,
        ShareCommand.subcommand,
        LinkCommand.subcommand,
        LoginCommand.subcommand,
        LoginCommand.signingOut,
        StatusCommand.subcommand,
        VerifyCommand.subcommand,
        InitCommand.subcommand,
        NodeCommand.subcommand,
        LayoutCommand.subcommand,
        KeyCommand.subcommand,
        UserCommand.subcommand,
        TeamCommand.subcommand,
        AuditCommand.subcommand,
        BackupCommand.subcommand,
        SlotsCommand.subcommand,
        CompletionCommand.subcommand,
    ]
}

/// How a command ends, for scripts. The numbers are a promise.
enum ExitStatus {
    static let done: Int32 = 0
    static let failed: Int32 = 1
    static let notUnderstood: Int32 = 2
    /// Some of many files failed. Each has a line on standard error.
    static let someFailed: Int32 = 3
    static let notFound: Int32 = 4
    static let refused: Int32 = 5
    /// The command may succeed later.
    static let noEdge: Int32 = 6

    /// The status after a transfer of many files.
    ///
    /// - Parameter first: the first fault that was reported.
    static func of(_ counts: TransferProgress.Counts, first: FileClientError?) -> Int32 {
        guard counts.filesFailed > 0 else { return Self.done }
        if counts.filesDone + counts.filesSame > 0 { return Self.someFailed }
        return first.map(Self.of) ?? Self.failed
    }

    static func of(_ error: FileClientError) -> Int32 {
        if case .noEdgeAnswered = error { return Self.noEdge }
        if case .nothingThere = error { return Self.notFound }
        if case .isFolder = error { return Self.notFound }
        if case .noSuchVersion = error { return Self.notFound }
        if case .nothingKept = error { return Self.notFound }
        if case .noSuchFile = error { return Self.notFound }
        if case .noSuchDrive = error { return Self.notFound }
        if case .notInTrash = error { return Self.notFound }
        if case .sessionEnded = error { return Self.refused }
        if case .refused(let refusal, _) = error {
            if refusal.status == 404 { return Self.notFound }
            if refusal.status == 403 { return Self.refused }
        }
        return Self.failed
    }
}

/// Why a command has failed.
enum CommandError: Error, CustomStringConvertible {
    /// The command line is wrong.
    case usage(String)
    case settings(SettingsError)
    case transfer(FileClientError)
    /// Anything else, in words.
    case failed(String)

    var description: String {
        switch self {
        case .usage(let text), .failed(let text): text
        case .settings(let error): error.description
        case .transfer(let error): error.description
        }
    }

    var exitStatus: Int32 {
        switch self {
        case .usage, .settings: ExitStatus.notUnderstood
        case .transfer(let error): ExitStatus.of(error)
        case .failed: ExitStatus.failed
        }
    }
}

enum ErrorLine {
    /// Writes a line to standard error that reports no failure.
    static func note(_ text: String) {
        Terminal.write("holdfast: \(TransferText.printable(text))\n", to: .errors)
    }

    /// Writes one line to standard error, also if the text has several.
    static func write(_ text: String) {
        Terminal.write("error: \(TransferText.printable(text))\n", to: .errors)
    }
}
