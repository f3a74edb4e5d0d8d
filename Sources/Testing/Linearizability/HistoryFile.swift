import Formats
import Primitives

/// A history of registers in Jepsen's terms, with one JSON object per line:
///
///     {"process":1,"type":"invoke","f":"cas","key":"a","value":[1,2]}
///
/// An `invoke` is followed by the same process's `ok`, `fail` (it had no effect) or `info` (its
/// outcome is unknown, as it is without any of these). Registers begin as `null`. Events of the
/// process `"nemesis"`, which are Jepsen's faults, are skipped.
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
        let key: [UInt8]
        let function: String
        let action: ObjectOperation.Action
        let line: Int
    }

    private static let null: UInt64 = 0
    private static let whitespace = Array(" \t\r".utf8)

    /// Operations by key. Their times are line numbers.
    private var operations: [[UInt8]: [ObjectOperation]] = [:]
    /// A number for each distinct value.
    private var values = [JSONValue.null.bytes: HistoryFile.null]
    /// The open call of each process.
    private var calls: [[UInt8]: Call] = [:]

    package init(_ lines: [ArraySlice<UInt8>]) throws(ParseError) {
        for (index, line) in lines.enumerated() where !line.allSatisfy(Self.whitespace.contains) {
            try self.add(JSONValue(Array(line)), line: index + 1)
        }
        for call in self.calls.values { self.end(call, .unknown, line: .max) }
    }

    /// Checks each key on its own, which suffices (Herlihy and Wing, 1990, §3.1).
    package func check() -> Verdict {
        var verdict = Verdict.linearizable
        var parts: [[Int]] = []
        let registers = self.operations.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        for (key, operations) in registers {
            switch LinearizabilityChecker.check(operations, initial: Self.null) {
            case .linearizable: continue
            case .undecided: verdict = .undecided(key: Self.text(key))
            case .notLinearizable:
                let part = LinearizabilityChecker.offendingPart(of: operations, initial: Self.null)
                parts.append(part.flatMap { [$0.call, $0.end] }.filter { $0 != .max }.sorted())
            }
        }
        return parts.min { $0.count < $1.count }.map { .notLinearizable(lines: $0) } ?? verdict
    }

    private mutating func add(_ event: JSONValue?, line: Int) throws(ParseError) {
        func invalid(_ reason: String) -> ParseError { ParseError(line: line, reason: reason) }
        guard let event, let process = event["process"],
            let type = event["type"]?.text, let function = event["f"]?.text
        else { throw invalid("expected a JSON object with process, type, f, key and value") }
        guard process != .text("nemesis") else { return }
        guard ["invoke", "ok", "fail", "info"].contains(type) else {
            throw invalid("type must be invoke, ok, fail or info")
        }
        // With a default, a history whose values have another name would always pass.
        if event["value"] == nil, type == (function == "read" ? "ok" : "invoke") {
            throw invalid("the value is missing")
        }
        let (caller, key) = (process.bytes, Self.normalized(event["key"] ?? .null).bytes)
        let value = event["value"] ?? .null
        guard type != "invoke" else {
            guard self.calls[caller] == nil else {
                throw invalid("process \(Self.text(caller)) has not finished its last operation")
            }
            guard let action = self.action(function, value) else {
                throw invalid("f must be read, write, or cas with a value [from, to]")
            }
            self.calls[caller] = Call(key: key, function: function, action: action, line: line)
            return
        }
        guard let call = self.calls.removeValue(forKey: caller), call.function == function,
            call.key == key
        else {
            throw invalid(
                "process \(Self.text(caller)) has not invoked \(function) on key \(Self.text(key))")
        }
        if type == "ok" {
            self.end(call, call.action == .get ? .read(self.number(of: value)) : .done, line: line)
        } else if type == "info" {
            self.end(call, .unknown, line: line)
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
        let bytes = Self.normalized(value).bytes
        if self.values[bytes] == nil { self.values[bytes] = UInt64(self.values.count) }
        return self.values[bytes] ?? Self.null
    }

    /// Sorts the members of objects, whose order means nothing. The parser limits the depth.
    private static func normalized(_ value: JSONValue) -> JSONValue {
        switch value {
        case .null, .bool, .number, .text, .encodedObject: value
        case .array(let elements): .array(elements.map(Self.normalized))
        case .object(let members):
            .object(
                members.sorted { $0.name < $1.name }.map {
                    JSONValue.Member($0.name, Self.normalized($0.value))
                })
        }
    }

    private static func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
}
