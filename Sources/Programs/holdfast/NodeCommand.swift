import Settings

/// `holdfast node`: manages the membership of a running cluster.
enum NodeCommand {
    static let subcommand = Subcommand(
        name: "node", summary: "add, remove and upgrade nodes; manage their caches",
        help: MembershipCommand.help, verbs: MembershipCommand.verbs,
        parser: OptionParser(
            flags: MembershipCommand.flags, values: MembershipCommand.values + ["admin"],
            operands: 1...2,
            operandName: MembershipCommand.verbs.joined(separator: "|")),
        run: { options, environment in
            if options.operands[0] == "ok-to-stop" {
                try await StatusCommand.checkStop(options, environment)
            } else if options.isGiven("admin") {
                throw CommandError.option("admin", requires: "ok-to-stop")
            } else {
                try await MembershipCommand(options).run(in: environment)
            }
            return 0
        })
}
