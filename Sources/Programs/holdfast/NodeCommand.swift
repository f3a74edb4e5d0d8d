import Settings

/// `holdfast node`: manages the membership of a running cluster.
enum NodeCommand {
    static let subcommand = Subcommand(
        name: "node", summary: "add and remove nodes; manage their caches",
        help: MembershipCommand.help, verbs: MembershipCommand.verbs,
        parser: OptionParser(
            flags: MembershipCommand.flags, values: MembershipCommand.values, operands: 1...2,
            operandName: MembershipCommand.verbs.joined(separator: "|")),
        run: { options, environment async throws(CommandError) in
            try await MembershipCommand(options).run(in: environment)
            return 0
        })
}
