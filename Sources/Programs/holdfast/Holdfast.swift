// holdfast is the one binary: it runs a node, administers a cluster, and transfers files. Start
// with `Subcommand.all`, the table of commands; each has a file with its help, options and code.
// One with verbs, such as `user add`, has a table with a row for each `Verb`.
// `ClientCommand` has what the commands that talk to edges share, and `HelpTopic` has the help
// pages that belong to no single command.

import CThumbnail
import FileClient
import IORuntime
import Node
import Primitives
import Settings

/// Finds the subcommand, parses its options, runs it, and exits with an `ExitStatus`.
@main
enum Holdfast {
    static func main() {
        var words = ProgramEnvironment.arguments[...]
        // Edges run this hidden command. It must enter its sandbox before any thread starts.
        if words.count == 3, words[0] == "thumbnail", let size = Int64(words[2]) {
            holdfast_thumbnail_process(words[1], size)
        }
        if CommandLine.arguments.isEmpty {
            Self.exit(usage: "cannot read the arguments; mount /proc")
        }
        guard let name = words.popFirst() else { Self.exit(usage: "missing command") }
        if ["version", "--version"].contains(name) {
            Self.exit(help: "holdfast \(NodeOptions.version) (\(Build.description))\n")
        }
        if ["help", "--help", "-h"].contains(name) {
            guard let topic = words.first else { Self.exit(help: Self.help) }
            guard let text = Self.help(of: topic) else {
                let advice = Self.advice(for: topic, besides: HelpTopic.all.map(\.name))
                Self.exit(usage: "unknown command or help topic '\(topic)'" + advice)
            }
            Self.exit(help: text)
        }
        guard let command = Subcommand.all.first(where: { $0.name == name }) else {
            Self.exit(
                usage: "unknown command '\(name)'" + Self.advice(for: name, besides: ["help"]))
        }
        let options: ParsedOptions
        do { options = try command.parser.parse(Array(words)) } catch {
            guard error != .helpRequested else { Self.exit(help: command.help) }
            Results.begin(isJSON: command.isForOperators && words.contains("--json"))
            Self.exit(usage: "\(name): \(error)", seeAlso: "holdfast \(name) --help")
        }
        Results.begin(isJSON: command.isForOperators && options.isGiven("json"))
        ResourceLimits.limitThreadCaches()
        RealEnvironment.run(
            loopCount: command.loopCount(options), separatesRoles: command.separatesRoles,
            usesWeakPasswordHashes: Self.weakPasswordHashes()
        ) { environment in
            do {
                return Results.explaining(try await command.run(options, environment))
            } catch {
                let error = CommandError(error)
                if error.code.isAlreadyDone, options.isGiven("if-needed") {
                    ErrorLine.note("nothing to do (\(error.code.rawValue))")
                    Results.write(json: ["ok": true, "changed": false])
                    return Results.end()
                }
                if !error.description.isEmpty {
                    ErrorLine.write(error.description, code: error.code)
                }
                return Results.explaining(error.exitStatus)
            }
        }
    }

    /// Returns whether a test has asked for weak password hashes. An installed program exits.
    private static func weakPasswordHashes() -> Bool {
        let name = "HOLDFAST_TEST_WEAK_PASSWORD_HASHES"
        guard ProgramEnvironment.variable(name) == "1" else { return false }
        guard Build.isInBuildDirectory else {
            ErrorLine.write("\(name) is only for tests of a program in .build; unset it")
            Self.exit(2)
        }
        return true
    }

    private static var help: String {
        let topics = HelpTopic.all.map(\.name).joined(separator: " ")
        return """
            Usage: holdfast COMMAND [OPTIONS]     (details: holdfast help COMMAND)
            \(TextTable.lines(Self.summaries).map { "  " + $0 }.joined(separator: "\n"))
            \(HelpText.wrap("Help topics: " + topics).joined(separator: "\n"))

            """
    }

    /// The rows of the command list. Adjacent commands with the same summary share a row, so that
    /// the page fits on one screen.
    private static var summaries: [[String]] {
        var rows: [[String]] = []
        for command in Subcommand.all {
            if let last = rows.last, last[1] == command.summary {
                rows[rows.count - 1][0] += ", \(command.name)"
            } else {
                rows.append([command.name, command.summary])
            }
        }
        return rows
    }

    /// What other programs call our commands.
    private static let synonyms = [
        "upload": "put", "download": "get", "list": "ls", "find": "search", "copy": "cp",
        "move": "mv", "rename": "mv", "delete": "rm", "remove": "rm", "rmdir": "rm",
    ]

    /// Suggests a command, or one of `others`, for an unknown word.
    private static func advice(for word: String, besides others: [String]) -> String {
        let names = Subcommand.all.map(\.name) + others
        return Suggestion.question(
            Self.synonyms[word] ?? Suggestion.nearest(to: word, among: names))
    }

    private static func help(of name: String) -> String? {
        Subcommand.all.first { $0.name == name }?.help
            ?? HelpTopic.all.first { $0.name == name }?.text
    }

    private static func exit(help: String) -> Never {
        Self.exit(ExitStatus.writing(help))
    }

    private static func exit(usage text: String, seeAlso: String = "holdfast --help") -> Never {
        ErrorLine.write("\(text) (see \(seeAlso))", code: .usage)
        Self.exit(2)
    }

    private static func exit(_ status: Int32) -> Never {
        RealEnvironment.run(loopCount: 1) { _ in status }
    }
}
