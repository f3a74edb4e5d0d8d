import Settings

/// A verb of a subcommand, such as `add` in `holdfast user add`. Its help, completion, argument
/// checks and dispatch all follow from this row.
///
/// Rows with the same name are forms of one verb, such as `locks PATH` and `locks PATH --break`.
/// The first is the default. A later one is selected by an option that it requires and the first
/// doesn't accept, or else by taking more operands.
struct Verb: Sendable {
    let name: String
    let synopsis: String
    private let also: String
    let help: String?
    let syntax: VerbSyntax
    let run: @Sendable (Invocation) async throws -> Void

    /// Declares a verb.
    ///
    /// - Parameters:
    ///   - name: The words that select it. A word in brackets may be omitted, and an empty name
    ///     stands for the subcommand without a verb.
    ///   - synopsis: The arguments in its usage line; see `VerbSyntax`.
    ///   - also: Further arguments, which the usage line leaves out.
    ///   - help: Its entry in the list of verbs, unless the name says enough.
    ///   - run: Called with arguments that match the declaration.
    init(
        _ name: String, _ synopsis: String = "", also: String = "", help: String? = nil,
        run: @escaping @Sendable (Invocation) async throws -> Void
    ) {
        self.name = name
        self.synopsis = synopsis
        self.also = also
        self.help = help
        self.syntax = VerbSyntax(synopsis + " " + also)
        self.run = run
    }

    /// Makes a verb that creates or deletes something repeatable, with `--if-needed`.
    ///
    /// - Parameters:
    ///   - code: Replaces the code of a refusal if the work is already done.
    ///   - option: The option without which each run creates something new.
    ///   - isDone: Called after the refusal, so that it also sees a concurrent run's work.
    func unless(
        _ code: ErrorCode, identifiedBy option: String? = nil,
        _ isDone: @escaping @Sendable (Invocation) async throws -> Bool
    ) -> Verb {
        Verb(self.name, self.synopsis, also: self.also + " [--if-needed]", help: self.help) {
            call in
            if let option, !call.options.isGiven(option) {
                guard call.options.flag("if-needed") else { return try await self.run(call) }
                throw CommandError.option("if-needed", requires: "--\(option)")
            }
            do { try await self.run(call) } catch {
                var failure = CommandError(error)
                if failure.code == .refused || failure.code == .notFound, try await isDone(call) {
                    failure.code = code
                }
                throw failure
            }
        }
    }

    /// The name without brackets.
    var title: String { self.name.filter { !"[]".contains($0) } }

    /// Names the verb in an error: by its title, or without one by what it requires.
    fileprivate func label(in command: String) -> String {
        guard self.name.isEmpty else { return self.title }
        let options = self.syntax.requiredOptions.map { "--" + $0 }
        return ([command] + self.syntax.requiredOperands + options).joined(separator: " ")
    }

    /// Returns how many of the leading operands spell this verb, or `nil` if they don't.
    fileprivate func match(_ operands: [String]) -> Int? {
        let full = self.title.split(separator: " ")
        let short = self.name.split(separator: " ").filter { $0.first != "[" }
        return [full, short].first { operands.starts(with: $0.map(String.init)) }?.count
    }
}

extension [Verb] {
    /// The words that can follow the subcommand's name.
    var names: [String] {
        self.compactMap { $0.title.split(separator: " ").first.map(String.init) }
            .reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
    }

    /// A synopsis in which the options of all verbs are optional.
    var optionalOptions: String {
        self.flatMap(\.syntax.options).map { option in
            "[--\(option.name)" + (option.kind == .flag ? "]" : " VALUE]")
                + (option.kind == .list ? "…" : "")
        }.joined(separator: " ")
    }

    /// Returns a parser for the options of all verbs, for `flags`, and for the values `shared`.
    func parser(shared: [String], flags: [String]) -> OptionParser {
        func names(_ kind: OptionParser.Kind) -> Set<String> {
            Set(self.flatMap(\.syntax.options).filter { $0.kind == kind }.map(\.name))
        }
        let needsOperand = !self.contains { $0.match([]) != nil }
        var values = names(.value).union(shared)
        // Every operator command can find the cluster through any node.
        if values.contains("dir") { values.insert("via") }
        return OptionParser(
            flags: names(.flag).union(flags).sorted(), values: values.sorted(),
            lists: names(.list).sorted(), operands: (needsOperand ? 1 : 0)...Int.max,
            operandName: self.names.joined(separator: "|"))
    }

    /// If the first word is right, as in `bucket key`, the error is about the second.
    private func unknownVerb(_ words: [String], of command: String) -> CommandError {
        let group = self.map(\.title).filter { $0.hasPrefix(words[0] + " ") }
        guard !group.isEmpty else { return .unknownCommand(words[0], of: command, self.names) }
        return .unknownCommand(words.prefix(2).joined(separator: " "), of: command, group)
    }

    /// Returns the verb that a command line selects, and the operands after it.
    ///
    /// - Throws: A usage error if there is none, or if the arguments don't match its declaration.
    func select(_ options: ParsedOptions, of command: String) throws -> (Verb, [String]) {
        let words = options.operands
        let matches = self.compactMap { verb in verb.match(words).map { (verb, $0) } }
        // If the default verb gets too many operands, the first is probably a mistyped verb.
        guard let (verb, length) = matches.max(by: { $0.1 < $1.1 }),
            length > 0 || words.count <= verb.syntax.maxOperands || self.names.isEmpty
        else { throw self.unknownVerb(words, of: command) }

        let operands = [String](words.dropFirst(length))
        let typed = ([command] + words.prefix(length)).joined(separator: " ")
        return (try self.form(of: verb, operands, options, typed: typed, of: command), operands)
    }

    /// Runs the form that the arguments select, where all rows are forms of one verb.
    func run(_ call: Invocation) async throws {
        let (command, operands) = (call.command, call.operands)
        try await self.form(of: self[0], operands, call.options, typed: command, of: command)
            .run(call)
    }

    /// Returns the form of a verb that the arguments select, once they match its declaration.
    ///
    /// - Parameter typed: The words before the operands, such as `user add`.
    private func form(
        of first: Verb, _ operands: [String], _ options: ParsedOptions, typed: String,
        of command: String
    ) throws -> Verb {
        func selector(of form: Verb) -> String? {
            form.syntax.requiredOptions.first { options.isGiven($0) && !first.syntax.accepts($0) }
        }
        let forms = self.filter { $0.name == first.name }
        let plain = forms.filter { $0.syntax.requiredOptions == first.syntax.requiredOptions }
        let form =
            forms.last { selector(of: $0) != nil }
            ?? plain.first { $0.syntax.maxOperands >= operands.count } ?? plain.last ?? first

        for name in self.flatMap(\.syntax.options).map(\.name)
        where options.isGiven(name) && !form.syntax.accepts(name) {
            if let other = selector(of: form) {
                throw CommandError.usage("option '--\(name)' cannot be used with '--\(other)'")
            }
            let others = self.filter { $0.syntax.accepts(name) }.map { $0.label(in: command) }
            throw CommandError.option(name, requires: others.joined(separator: " or "))
        }
        if let problem = form.syntax.problem(with: operands, options) {
            throw CommandError.usage("\(typed): \(problem) (see holdfast \(command) --help)")
        }
        return form
    }

    // MARK: - Help

    /// Returns the usage lines. Adjacent verbs with the same synopsis share a line while they fit.
    func usage(of command: String) -> String {
        func line(_ verbs: [Verb]) -> String {
            ["holdfast", command, verbs.map(\.name).joined(separator: "|"), verbs[0].synopsis]
                .filter { !$0.isEmpty }.joined(separator: " ")
        }
        var groups: [[Verb]] = []
        for verb in self {
            if let last = groups.last, !last[0].name.isEmpty, last[0].synopsis == verb.synopsis,
                HelpText.wrap("Usage: " + line(last + [verb])).count == 1
            {
                groups[groups.count - 1].append(verb)
            } else {
                groups.append([verb])
            }
        }
        return "Usage: " + groups.map(line).joined(separator: "\n       ")
    }

    /// The list of verbs on a help page.
    var summaries: String {
        let entries = self.compactMap { verb in
            verb.help.map { (label: verb.title.prefix { $0 != " " }, text: $0) }
        }
        let indent = (entries.map(\.label.count).max() ?? 0) + 4
        return entries.map { label, text in
            let lines = HelpText.wrap(text, indent: indent).joined(separator: "\n")
            return "  \(label)\(lines.dropFirst(label.count + 2))"
        }.joined(separator: "\n")
    }
}
