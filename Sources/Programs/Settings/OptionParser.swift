import Primitives

/// Parses long options (`--name value`, `--name=value`, flags), short flags and operands.
package struct OptionParser: Sendable {
    /// Whether an option takes no value, one value, or several.
    package enum Kind: Equatable, Sendable {
        case flag
        /// Takes one value.
        case value
        /// Takes one value, and can be repeated.
        case list
    }

    private let kinds: [String: Kind]
    private let shortFlags: [Character: String]
    private let operandCounts: ClosedRange<Int>
    /// The name of the operands in error messages, such as `BUCKET/KEY`.
    private let operandName: String

    /// Declares a command's options, by their names without dashes.
    ///
    /// - Parameters:
    ///   - flags: Options without a value.
    ///   - shortFlags: The short forms of flags, which can be combined as in `-rf`.
    ///   - values: Options with a value.
    ///   - lists: Options with a value that can be repeated.
    ///   - operands: The allowed number of operands.
    ///   - operandName: The name of the operands in error messages.
    package init(
        flags: [String] = [], shortFlags: [Character: String] = [:], values: [String] = [],
        lists: [String] = [], operands: ClosedRange<Int> = 0...0, operandName: String = ""
    ) {
        var kinds: [String: Kind] = [:]
        for name in flags { kinds[name] = .flag }
        for name in values { kinds[name] = .value }
        for name in lists { kinds[name] = .list }
        invariant(
            kinds.count == flags.count + values.count + lists.count,
            "each option is declared only once")
        invariant(shortFlags.values.allSatisfy(flags.contains), "each letter stands for a flag")
        self.kinds = kinds
        self.shortFlags = shortFlags
        self.operandCounts = operands
        self.operandName = operandName
    }

    /// All options, sorted by name.
    package var options: [(name: String, takesValue: Bool)] {
        self.kinds.keys.sorted().map { ($0, self.kinds[$0] != .flag) }
    }

    /// Parses the arguments after the command's name. Everything after `--` is an operand.
    ///
    /// - Throws: `OptionError.helpRequested` for `--help` or an undeclared `-h`, or another
    ///   `OptionError` if the arguments don't match the declaration.
    package func parse(_ words: [String]) throws(OptionError) -> ParsedOptions {
        var parsed = ParsedOptions(declared: self.kinds)
        var rest = words[...]
        while let word = rest.popFirst() {
            if word == "--" {
                parsed.operands += rest
                break
            }
            if word == "--help" || (word == "-h" && self.shortFlags["h"] == nil) {
                throw .helpRequested
            }
            guard word.hasPrefix("-"), word != "-" else {
                parsed.operands.append(word)
                continue
            }
            if word.hasPrefix("--") {
                try self.take(word.dropFirst(2), &rest, into: &parsed)
                continue
            }
            for letter in word.dropFirst() {
                guard let name = self.shortFlags[letter] else {
                    throw .unknown(word, nearest: self.nearest(to: String(word.dropFirst())))
                }
                parsed.flags.insert(name)
            }
        }
        try self.checkCount(of: parsed.operands)
        return parsed
    }

    private func take(
        _ word: Substring, _ rest: inout ArraySlice<String>, into parsed: inout ParsedOptions
    ) throws(OptionError) {
        let parts = word.splitBytes(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        let name = String(parts[0])
        guard let kind = self.kinds[name] else {
            throw .unknown("--" + name, nearest: self.nearest(to: name))
        }
        guard kind == .list || !parsed.isGiven(name) else { throw .repeated("--" + name) }
        switch kind {
        case .flag:
            guard parts.count == 1 else { throw .unexpectedValue("--" + name) }
            parsed.flags.insert(name)
        case .value:
            let value = parts.count > 1 ? String(parts[1]) : rest.popFirst()
            // In `--name --json`, the value was probably forgotten. A value that does begin with
            // two dashes must be written as `--name=--value`.
            guard let value, parts.count > 1 || !value.hasPrefix("--") else {
                throw .missingValue("--" + name)
            }
            parsed.values[name] = value
        case .list:
            let value = parts.count > 1 ? String(parts[1]) : rest.popFirst()
            guard let value else { throw .missingValue("--" + name) }
            parsed.repeated.append((name, value))
        }
    }

    private func nearest(to name: String) -> String? {
        Suggestion.nearest(to: name, among: self.kinds.keys.sorted()).map { "--" + $0 }
    }

    private func checkCount(of operands: [String]) throws(OptionError) {
        if operands.count < self.operandCounts.lowerBound {
            throw .missingOperand(self.operandName)
        }
        if operands.count > self.operandCounts.upperBound {
            throw .unexpectedOperand(operands[self.operandCounts.upperBound])
        }
    }
}

/// A parsed command line.
package struct ParsedOptions: Sendable {
    fileprivate let declared: [String: OptionParser.Kind]
    fileprivate var flags: Set<String> = []
    fileprivate var values: [String: String] = [:]
    /// The repeatable options and their values, in command-line order.
    package fileprivate(set) var repeated: [(name: String, value: String)] = []
    package fileprivate(set) var operands: [String] = []

    fileprivate init(declared: [String: OptionParser.Kind]) { self.declared = declared }

    package func isGiven(_ name: String) -> Bool {
        self.flags.contains(name) || self.values[name] != nil
            || self.repeated.contains { $0.name == name }
    }

    package func flag(_ name: String) -> Bool {
        invariant(self.declared[name] == .flag, "--\(name) is declared as a flag")
        return self.flags.contains(name)
    }

    /// Returns an option's value, or `nil` if it wasn't given. The option must be declared.
    package func value(_ name: String) -> String? {
        invariant(self.declared[name] == .value, "--\(name) is declared with a value")
        return self.values[name]
    }

    /// Whether the command declares an option with this name.
    package func declares(_ name: String) -> Bool { self.declared[name] != nil }
}

/// An error in a command line.
package enum OptionError: Error, Equatable, Sendable {
    /// `--help` or `-h` was given. The caller prints help and exits successfully.
    case helpRequested
    case unknown(String, nearest: String?)
    case repeated(String)
    case missingValue(String)
    case unexpectedValue(String)
    case missingOperand(String)
    case unexpectedOperand(String)
}

extension OptionError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .helpRequested: "help requested"
        case .unknown(let option, let nearest):
            "unknown option '\(option)'" + Suggestion.question(nearest)
        case .repeated(let option): "option '\(option)' cannot be used more than once"
        case .missingValue(let option): "option '\(option)' requires a value"
        case .unexpectedValue(let option): "option '\(option)' takes no value"
        case .missingOperand(let name): "missing argument \(name)"
        case .unexpectedOperand(let word): "unexpected argument '\(word)'"
        }
    }
}
