import Formats
import Primitives

/// A history of registers in Jepsen's terms, with one JSON object per line:
///
///     {"process":1,"type":"invoke","f":"cas","key":"a","value":[1,2]}
///
/// An `invoke` is followed by the same process's `ok`, `fail` (it had no effect) or `info` (its
/// outcome is unknown, as it is without any of these). Registers begin as `null`.
package struct HistoryFile {
    package struct ParseError: Error, Equatable, CustomStringConvertible {
        /// Counted from 1.
        package let line: Int
        let reason: String

        package var description: String { "line \(self.line): \(self.reason)" }
    }

    package enum Verdict: Equatable {
        case linearizable
        /// The numbers of a few lines that alone are not linearizable, counted from 1.
        case notLinearizable(lines: [Int])
        case undecided(key: String)
    }

    private struct Call {
        let key: String
        let function: String
        let action: ObjectOperation.Action
        let line: Int
    }

    private static let null: UInt64 = 0

    /// Operations by key. Their times are line numbers.
    private var operations: [String: [ObjectOperation]] = [:]
    /// A number for each distinct value.
    private var values = ["null": HistoryFile.null]
    /// The open call of each process.
    private var calls: [String: Call] = [:]

    package init(_ lines: [ArraySlice<UInt8>]) throws(ParseError) {
        for (index, line) in lines.enumerated() where line.contains(where: { $0 > 0x20 }) {
            try self.add(JSONValue(Array(line)), line: index + 1)
        }
        for call in self.calls.values { self.end(call, .unknown, line: .max) }
    }

    /// Checks each key on its own, which suffices (Herlihy and Wing, 1990, §3.1).
    package func check() -> Verdict {
        var verdict = Verdict.linearizable
        var parts: [[Int]] = []
        for (key, operations) in self.operations.sorted(by: { $0.key < $1.key }) {
            switch LinearizabilityChecker.check(operations, initial: Self.null) {
            case .linearizable: continue
            case .undecided: verdict = .undecided(key: key)
            case .notLinearizable:
                let part = LinearizabilityChecker.offendingPart(of: operations, initial: Self.null)
                parts.append(part.flatMap { [$0.call, $0.end] }.filter { $0 != .max }.sorted())
            }
        }
        return parts.min { $0.count < $1.count }.map { .notLinearizable(lines: $0) } ?? verdict
    }

    private mutating func add(_ event: JSONValue?, line: Int) throws(ParseError) {
        func invalid(_ reason: String) -> ParseError { ParseError(line: line, reason: reason) }
        guard let event, let process = event["process"].map(Self.text),
            let type = event["type"]?.text, let function = event["f"]?.text
        else { throw invalid("expected a JSON object with process, type, f, key and value") }
        let (key, value) = (Self.text(event["key"] ?? .null), event["value"] ?? .null)
        guard type != "invoke" else {
            guard self.calls[process] == nil else {
                throw invalid("process \(process) has not finished its previous operation")
            }
            guard let action = self.action(function, value) else {
                throw invalid("f must be read, write, or cas with a value [from, to]")
            }
            self.calls[process] = Call(key: key, function: function, action: action, line: line)
            return
        }
        guard let call = self.calls.removeValue(forKey: process), call.function == function,
            call.key == key
        else { throw invalid("process \(process) has not invoked \(function) on key \(key)") }
        switch type {
        case "ok":
            self.end(call, call.action == .get ? .read(self.number(of: value)) : .done, line: line)
        case "info": self.end(call, .unknown, line: line)
        case "fail": break
        default: throw invalid("type must be invoke, ok, fail or info")
        }
    }

    private mutating func action(_ function: String, _ value: JSONValue) -> ObjectOperation.Action?
    {
        switch (function, value) {
        case ("read", _): .get
        case ("write", _): .put(self.number(of: value), .none)
        case ("cas", .array(let pair)) where pair.count == 2:
            .put(self.number(of: pair[1]), .matches(self.number(of: pair[0])))
        default: nil
        }
    }

    private mutating func end(_ call: Call, _ outcome: ObjectOperation.Outcome, line: Int) {
        self.operations[call.key, default: []].append(
            ObjectOperation(call.action, outcome, call: call.line, end: line))
    }

    private mutating func number(of value: JSONValue) -> UInt64 {
        let text = Self.text(value)
        if self.values[text] == nil { self.values[text] = UInt64(self.values.count) }
        return self.values[text] ?? Self.null
    }

    private static func text(_ value: JSONValue) -> String {
        String(decoding: value.bytes, as: UTF8.self)
    }
}
