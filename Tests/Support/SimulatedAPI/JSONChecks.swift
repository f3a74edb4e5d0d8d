import Formats
import Testing

extension JSONValue: ExpressibleByIntegerLiteral, ExpressibleByStringInterpolation {
    public init(integerLiteral value: Int) { self = .integer(value) }

    /// Returns a copy of an object in which members are added or replaced.
    package func with(_ other: JSONValue) -> JSONValue {
        guard case .object(let old) = self, case .object(let new) = other else { return other }
        return .object(old.filter { other[$0.name] == nil } + new)
    }

    fileprivate func matches(_ pattern: JSONValue) -> Bool {
        switch (self, pattern) {
        case (.object, .object(let members)):
            members.allSatisfy { self[$0.name]?.matches($0.value) ?? false }
        case (.array(let values), .array(let patterns)):
            values.count == patterns.count && zip(values, patterns).allSatisfy { $0.matches($1) }
        default: self == pattern
        }
    }
}

/// A JSON value, or a response that has one.
///
/// A path is a list of member names and array indices, such as `files.0.name`. A value that is
/// missing or has another type is recorded as an issue.
package protocol JSONContent {
    var json: JSONValue { get }
}

extension JSONValue: JSONContent {
    package var json: JSONValue { self }
}

extension APIResponse: JSONContent {
    package var json: JSONValue { self.document ?? .null }
}

extension JSONContent {
    /// Checks the members that `pattern` names, at any depth. Arrays must have the same length.
    @discardableResult
    package func has(_ pattern: JSONValue, sourceLocation: SourceLocation = #_sourceLocation)
        -> Self
    {
        if !self.json.matches(pattern) {
            self.record(String(decoding: pattern.bytes, as: UTF8.self), sourceLocation)
        }
        return self
    }

    /// Returns the value at a path.
    package func value(_ path: String, sourceLocation: SourceLocation = #_sourceLocation)
        -> JSONValue
    {
        var value: JSONValue? = self.json
        for step in path.split(separator: ".") {
            if case .array(let values)? = value, let index = Int(step) {
                value = values.dropFirst(index).first
            } else {
                value = value?[String(step)]
            }
        }
        if value == nil { self.record("a value at \(path)", sourceLocation) }
        return value ?? .null
    }

    /// Returns the string at a path.
    package func string(_ path: String, sourceLocation: SourceLocation = #_sourceLocation) -> String
    {
        if let text = self.value(path, sourceLocation: sourceLocation).text { return text }
        self.record("a string at \(path)", sourceLocation)
        return ""
    }

    /// Returns the array at a path.
    package func list(_ path: String, sourceLocation: SourceLocation = #_sourceLocation)
        -> [JSONValue]
    {
        if case .array(let values) = self.value(path, sourceLocation: sourceLocation) {
            return values
        }
        self.record("an array at \(path)", sourceLocation)
        return []
    }

    /// Returns a line for each element of an array: the strings at `columns`, joined by spaces.
    package func rows(
        _ path: String, _ columns: String..., sourceLocation: SourceLocation = #_sourceLocation
    ) -> [String] {
        self.list(path, sourceLocation: sourceLocation).map { element in
            columns.map { element.value($0, sourceLocation: sourceLocation).text ?? "-" }
                .joined(separator: " ")
        }
    }

    /// Checks the code of a problem document: the last segment of its `type`.
    @discardableResult
    package func hasCode(_ code: String, sourceLocation: SourceLocation = #_sourceLocation) -> Self
    {
        if self.json["type"]?.text?.hasSuffix("/\(code)") != true {
            self.record("the error code \(code)", sourceLocation)
        }
        return self
    }

    private func record(_ expected: String, _ location: SourceLocation) {
        let actual = String(decoding: self.json.bytes.prefix(1_500), as: UTF8.self)
        Issue.record("expected \(expected) in \(actual)", sourceLocation: location)
    }
}
