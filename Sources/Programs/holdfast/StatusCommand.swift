import FileClient
import IORuntime
import Settings

enum StatusCommand {
    static let subcommand = Subcommand(
        name: "status", summary: "show the state of every node",
        help: """
            holdfast status --admin HOST:PORT,…

            Asks every node on its admin port. Shows its zone and roles, the groups it
            leads, their terms, the log entries it has applied and how many it lacks, its
            chunks and disk, and how many failures the cluster can tolerate. Exit status 1
            if a node does not answer.

              --json             print one JSON object per line; see holdfast help json
              --admin LIST       admin ports of the nodes, comma-separated (or
                                 HOLDFAST_ADMIN)
              --config FILE      settings, one per line: name = value (or HOLDFAST_CONFIG)

            """,
        parser: OptionParser(flags: ["json"], values: ["admin", "config"]),
        run: { options, environment async throws(CommandError) in
            do throws(SettingsError) {
                let files = environment.files
                let addresses = try await environment.blocking(.disk) {
                    () throws(SettingsError) in
                    try ClientSettings.adminAddresses(
                        options, variables: ProgramEnvironment.variables, files: files)
                }
                let client = StatusClient(environment, loop: environment.loops[0])
                let asked = await client.ask(addresses)
                let table = StatusTable(asked)
                let text =
                    options.flag("json")
                    ? asked.map { JSONLine.text(StatusLine($0)) }.joined()
                    : table.lines.joined(separator: "\n") + "\n"
                guard Terminal.write(text, to: .output) else { return 1 }
                return table.allAnswered ? 0 : 1
            } catch {
                throw CommandError.settings(error)
            }
        })
}

/// The answer of one node, for JSON.
private struct StatusLine: Encodable {
    let address: String
    private(set) var node: NodeStatus?
    private(set) var error: String?

    init(_ asked: AskedNode) {
        self.address = asked.address.description
        switch asked.answer {
        case .success(let status): self.node = status
        case .failure(let error): self.error = "\(error)"
        }
    }
}
