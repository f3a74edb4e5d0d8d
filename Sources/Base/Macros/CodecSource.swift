import SwiftSyntax

/// The source text of a type's encoder and decoder. `@Wire` describes the format.
///
/// Collections and optionals are recognized by their spelling and unrolled into plain statements,
/// which need no generic code at run time.
struct CodecSource {
    private static let integers = [8, 16, 32, 64].flatMap { ["UInt\($0)", "Int\($0)"] }

    private let typeName: String
    private var writes: [String] = []
    private var reads: [String] = []
    /// The current field's name as a string literal, and the limits that it has yet to use.
    private var field = ""
    private var limits: [String] = []

    init(of typeName: String?) { self.typeName = typeName ?? "" }

    var methods: [String] {
        [
            ["public func encode(into writer: inout ByteWriter) {"] + self.writes,
            ["public init(from reader: inout ByteReader) throws(FormatError) {"] + self.reads,
        ].map { $0.joined(separator: "\n") + "\n}" }
    }

    private var invalid: String {
        "throw FormatError.invalid(field: \"\(self.typeName)\", offset: reader.offset)"
    }

    mutating func require(_ condition: String) {
        self.reads.append("guard \(condition) else { \(self.invalid) }")
    }

    mutating func addStruct(_ fields: [StoredField]) throws {
        // A wrapper of a single `rawValue` gets no field count, so it encodes like the bare value.
        let required = fields.map(\.name) == ["rawValue"] ? 1 : self.addCount(fields, of: "self.")
        for (index, field) in fields.enumerated() {
            (self.field, self.limits) = ("\"\(field.name)\"", field.limits)
            try self.add(field, of: "self.", at: index < required ? nil : index)
            try self.checkLimitsAreUsed()
        }
    }

    mutating func addEnum(_ cases: [EnumCaseDeclSyntax]) throws {
        self.add("switch self {", "switch try reader.read(UInt8.self) {")
        var tags: Set<String> = []
        for declaration in cases {
            for element in declaration.elements {
                let name = element.name.trimmedDescription
                guard
                    let tag = declaration.attributes.arguments(of: "Tag").first
                        ?? element.rawValue?.value.trimmedDescription, tags.insert(tag).inserted
                else { throw ExpansionError("case '\(name)' needs its own @Tag or raw value") }
                self.field = "\"\(name)\""
                self.limits = declaration.attributes.arguments(of: "Limit")
                let parameters = element.parameterClause?.parameters ?? []
                try self.addCase(name, tag, parameters.enumerated().map { StoredField($1, at: $0) })
                try self.checkLimitsAreUsed()
            }
        }
        self.add("}", "default: \(self.invalid)\n}")
    }

    private mutating func addCase(_ name: String, _ tag: String, _ fields: [StoredField]) throws {
        func list(_ text: (StoredField) -> String) -> String {
            fields.isEmpty ? "" : "(\(fields.map(text).joined(separator: ", ")))"
        }
        self.add("case .\(name)\(list { "let \($0.name)" }):", "case \(tag):")
        self.writes.append("writer.write(\(tag) as UInt8)")
        let required = fields.isEmpty ? 0 : self.addCount(fields, of: "")
        for (index, field) in fields.enumerated() {
            let declared = "\(field.name): \(field.type.trimmed)"
            self.reads.append(
                index < required
                    ? "let \(declared)" : "var \(declared) = \(field.defaultValue ?? "")")
            try self.add(field, of: "", at: index < required ? nil : index)
        }
        self.reads.append("self = .\(name)\(list { "\($0.label ?? "_"): \($0.name)" })")
    }

    /// Adds the number of encoded fields, and returns how many are always present.
    ///
    /// Trailing fields that have their default values are left out. So appending a field with a
    /// default doesn't change the encoding of existing values.
    private mutating func addCount(_ fields: [StoredField], of owner: String) -> Int {
        let required = (fields.lastIndex { $0.defaultValue == nil } ?? -1) + 1
        let read = "try reader.readFieldCount(\(required), to: \(fields.count))"
        self.add(
            "let count: UInt8", required < fields.count ? "let count = \(read)" : "_ = \(read)")
        let branches = fields.indices[required...].reversed().map {
            "if \(fields[$0].differs(owner + fields[$0].name)) { count = \($0 + 1) } else"
        }
        self.writes += (branches.isEmpty ? ["do"] : branches) + ["{ count = \(required) }"]
        self.writes.append("writer.write(count)")
        return required
    }

    /// Adds a field. If it may be left out, `position` is its index.
    private mutating func add(_ field: StoredField, of owner: String, at position: Int?) throws {
        let (value, opening) = (owner + field.name, position.map { "if count > \($0) {" } ?? "do {")
        self.add(opening, opening)
        let decoded = try self.addValue(value, field.type, mayLimitInteger: !owner.isEmpty)
        self.reads.append("\(value) = \(decoded)")
        // Each value has only one encoding.
        if let position {
            self.reads.append("if count == \(position + 1) {")
            self.require(field.differs(decoded))
            self.reads.append("}")
        }
        self.add("}", "}")
    }

    /// Adds the statements for one value, and returns the variable that holds it once decoded.
    private mutating func addValue(
        _ value: String, _ type: TypeSyntax, mayLimitInteger: Bool = false
    ) throws -> String {
        let (name, text) = ("decoded\(self.reads.count)", type.trimmedDescription)
        if let wrapped = type.as(OptionalTypeSyntax.self)?.wrappedType {
            self.add(
                "if let \(name) = \(value) {\nwriter.write(true)",
                "var \(name): \(text) = nil\nif try reader.readBool(field: \(self.field)) {")
            let inner = try self.addValue(name, wrapped, mayLimitInteger: mayLimitInteger)
            self.add("} else { writer.write(false) }", "\(name) = .some(\(inner))\n}")
        } else if text == "[UInt8]" {
            let read = "try [UInt8](reader.readRaw(\(try self.count())))"
            self.add("writer.writeBytes(\(value))", "let \(name) = \(read)")
        } else if text == "String" {
            let read = "try reader.readUTF8(\(try self.count()), field: \(self.field))"
            self.add("writer.writeString(\(value))", "let \(name) = \(read)")
        } else if let element = type.as(ArrayTypeSyntax.self)?.element {
            try self.openLoop(over: value, into: name, text)
            let inner = try self.addValue(name, element)
            self.add("}", "\(name).append(\(inner))\n}")
        } else if let pair = type.as(DictionaryTypeSyntax.self) {
            self.reads.append("var \(name)Last: \(pair.key.trimmed)?")
            try self.openLoop(over: value, ".sorted(by: { $0.key < $1.key })", into: name, text)
            let key = try self.addValue("\(name).key", pair.key)
            // Keys must ascend strictly, or one dictionary would have several encodings.
            self.require("\(name)Last.map({ $0 < \(key) }) != false")
            self.reads.append("\(name)Last = \(key)")
            let inner = try self.addValue("\(name).value", pair.value)
            self.add("}", "\(name)[\(key)] = \(inner)\n}")
        } else if text == "Int" {
            self.add(
                "writer.write(UInt32(clamping: \(value)))", "let \(name) = try \(try self.count())")
        } else if text == "Bool" {
            self.add(
                "writer.write(\(value))", "let \(name) = try reader.readBool(field: \(self.field))")
        } else if Self.integers.contains(text) {
            self.add("writer.write(\(value))", "let \(name) = try reader.read(\(text).self)")
            if mayLimitInteger, let limit = self.limits.popLast() {
                self.reads.append(
                    "try reader.check(\(name), field: \(self.field), limit: \(limit))")
            }
        } else {
            self.add("\(value).encode(into: &writer)", "let \(name) = try \(text)(from: &reader)")
        }
        return name
    }

    private mutating func openLoop(
        over value: String, _ order: String = "", into name: String, _ type: String
    ) throws {
        self.add(
            "writer.write(UInt32(\(value).count))\nfor \(name) in \(value)\(order) {",
            """
            let \(name)Count = try \(try self.count())
            var \(name) = \(type)()
            if \(name)Count > 0 {
                \(name).reserveCapacity(Swift.min(\(name)Count, reader.remaining))
            }
            for _ in 0..<\(name)Count {
            """)
    }

    /// Uses up a limit, and returns an expression that reads a number within it.
    private mutating func count() throws -> String {
        guard !self.limits.isEmpty else {
            throw ExpansionError("\(self.field) needs a @Limit for each String, Int and collection")
        }
        return "reader.readCount(field: \(self.field), limit: \(self.limits.removeFirst()))"
    }

    private func checkLimitsAreUsed() throws {
        guard self.limits.isEmpty else {
            throw ExpansionError("\(self.field) has an unused @Limit")
        }
    }

    private mutating func add(_ write: String, _ read: String) {
        self.writes.append(write)
        self.reads.append(read)
    }
}
