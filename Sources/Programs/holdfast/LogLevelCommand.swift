import FileClient
import IORuntime
import Settings
import Telemetry

/// `holdfast log-level`: shows or changes the log level of running nodes.
enum LogLevelCommand {
    static let subcommand = Subcommand(
        name: "log-level", summary: StatusCommand.subcommand.summary,
        help: """
            Usage: holdfast log-level [debug|info|warning|error] [OPTIONS]

            Show the log level of this machine's node, or change it until the node's next
            start. It needs no quorum. At debug, every request is logged too.

              --dir DIR       the node's or the cluster's directory, if not the default
              --admin LIST    admin addresses instead (or HOLDFAST_ADMIN). A node accepts
                              changes only from its own machine
              --json          print JSON; see holdfast help json
              --config FILE   read settings from FILE (or HOLDFAST_CONFIG)

            """,
        completions: LogLevel.allCases.map(\.name),
        parser: OptionParser(
            flags: ["json"], values: ["dir", "admin", "config"], operands: 0...1,
            operandName: "LEVEL"),
        isForOperators: true,
        run: { options, environment in
            let level = options.operands.first
            if let level, LogLevel(name: level) == nil {
                throw CommandError.usage(
                    "unknown level '\(level)'; expected debug, info, warning or error")
            }
            let (client, addresses) = try await options.admin(in: environment)
            var status = ExitStatus.success
            for address in addresses {
                do throws(NodeStatusError) {
                    let current = try await client.logLevel(at: address, set: level)
                    Results.write(
                        "\(address): \(current)",
                        json: ["admin": address.description, "level": current])
                } catch {
                    let hint = error == .refused(status: 403) ? "; run this on its machine" : ""
                    ErrorLine.write("\(address): \(error)\(hint)")
                    status = ExitStatus.failure
                }
            }
            return status
        })
}
