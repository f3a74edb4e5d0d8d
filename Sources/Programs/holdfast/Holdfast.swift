import CThumbnail
import FileClient
import IORuntime
import Node
import Primitives
import Settings

/// The program: finds the subcommand, reads its options, runs it, and exits with its status (see
/// `ExitStatus`).
@main
enum Holdfast {
    static func main() {
        var words = ProgramEnvironment.arguments[...]
        // Edges start this. It must give up its rights before there are threads.
        if words == ["picture"] { holdfast_thumbnail_process() }
        guard let name = words.popFirst() else { Self.leave(usage: "a command is missing") }
        if ["version", "--version"].contains(name) {
            Self.leave(help: "holdfast \(StatusDocument.version)\n")
        }
        if ["help", "--help", "-h"].contains(name) {
            guard let topic = words.first else { Self.leave(help: Self.help) }
            guard let text = Self.help(of: topic) else {
                Self.leave(usage: "there is no command and no topic \(topic)")
            }
            Self.leave(help: text)
        }
        guard let command = Subcommand.all.first(where: { $0.name == name }) else {
            Self.leave(usage: "there is no command \(name)")
        }
        let options: ParsedOptions
        do throws(OptionError) { options = try command.parser.parse(Array(words)) } catch {
            guard error != .helpWanted else { Self.leave(help: command.help) }
            Self.leave(usage: "\(name): \(error)", seeAlso: "holdfast \(name) --help")
        }
        ResourceLimits.keepLargeBuffers()
        RealEnvironment.run(loopCount: command.loopCount(options)) { environment in
            do throws(CommandError) {
                return try await command.run(options, environment)
            } catch {
                ErrorLine.write(error.description)
                return error.exitStatus
            }
        }
    }

    private static var help: String {
        """
        holdfast COMMAND …: a self-hosted file store
        \(TextTable.lines(Self.summaries).map { "  " + $0 }.joined(separator: "\n"))
        \(Self.filled(["More:", "holdfast", "help", "COMMAND,", "or"] + Self.topics))

        """
    }

    /// Names and summaries. Neighbours with the same summary share a row, so that the page fits a
    /// screen.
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

    private static var topics: [String] { HelpTopic.all.map(\.name) }

    /// Words in lines of 80 columns at most.
    private static func filled(_ words: [String]) -> String {
        var lines = [""]
        for word in words {
            let line = lines[lines.count - 1]
            if line.isEmpty {
                lines[lines.count - 1] = word
            } else if line.count + 1 + word.count <= 80 {
                lines[lines.count - 1] += " " + word
            } else {
                lines.append(word)
            }
        }
        return lines.joined(separator: "\n")
    }

    private static func help(of name: String) -> String? {
        Subcommand.all.first { $0.name == name }?.help
            ?? HelpTopic.all.first { $0.name == name }?.text
    }

    private static func leave(help: String) -> Never {
        Self.leave(Terminal.write(help, to: .output) ? 0 : 1)
    }

    private static func leave(usage text: String, seeAlso: String = "holdfast --help") -> Never {
        ErrorLine.write("\(text) (see \(seeAlso))")
        Self.leave(2)
    }

    private static func leave(_ status: Int32) -> Never {
        RealEnvironment.run(loopCount: 1) { _ in status }
    }
}
