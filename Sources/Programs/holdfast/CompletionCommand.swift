import IORuntime
import Settings

enum CompletionCommand {
    static let subcommand = Subcommand(
        name: "completion", summary: "generate a shell completion script",
        help: """
            Usage: holdfast completion bash|zsh|fish

            Print a shell completion script. To enable it, add one line to a startup file:

              ~/.bashrc     source <(holdfast completion bash)
              ~/.zshrc      source <(holdfast completion zsh)
              config.fish   holdfast completion fish | source

            """,
        completions: CompletionScript.Shell.allCases.map(\.rawValue),
        parser: OptionParser(operands: 1...1, operandName: "bash|zsh|fish"),
        run: { options, _ in
            guard let shell = CompletionScript.Shell(rawValue: options.operands[0]) else {
                throw CommandError.usage(
                    "unsupported shell '\(options.operands[0])'; expected bash, zsh or fish")
            }
            let help = CompletionScript.Command(
                name: "help", summary: "show help for a command or topic", parser: OptionParser(),
                verbs: HelpTopic.all.map(\.name) + Subcommand.all.map(\.name))
            let script = CompletionScript(
                program: "holdfast",
                commands: Subcommand.all.map {
                    CompletionScript.Command(
                        name: $0.name, summary: $0.summary, parser: $0.parser, verbs: $0.completions
                    )
                } + [help])
            return ExitStatus.writing(script.text(for: shell))
        })
}
