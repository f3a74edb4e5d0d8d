import SwiftSyntax

/// The source text of a type's encoder, decoder and `measure(into:)`. `@Wire` describes the format.
///
/// Collections and optionals are recognized by their spelling and unrolled into plain statements,
/// which need no generic code at run time.
struct CodecSource {
    private static let integerBytes = [
        "UInt8": 1, "Int8": 1, "UInt16": 2, "Int16": 2, "UInt32": 4, "Int32": 4, "UInt64": 8,
        "Int64": 8,
    ]

    private let typeName: String
    private var writes: [String] = []
    private var reads: [String] = []
    private var measures: [String] = []
    /// The current field's name as a string literal, and the limits that it has yet to use.
    private var field = ""
    private var limits: [String] = []

    init(of typeName: String?) { self.typeName = typeName ?? "" }

    var methods: [String] {
        [
            ["public func encode(into writer: inout ByteWriter) {"] + self.writes,
            ["public init(from reader: inout ByteReader) throws(FormatError) {"] + self.reads,
            ["public func measure(into tally: inout WireTally) {"] + self.measures,
        ].map { $0.joined(separator: "\n") + "\n}" }
    }

    private var invalid: String {
        "throw FormatError.invalid(field: \"\(self.typeName)\", offset: reader.offset)"
    }

    /// Adds a rule for the whole value, which may assume that each field is within its limits.
    mutating func addRule(_ condition: String) {
        self.require(condition)
        self.measures.append("if tally.isValid { tally.require(\(condition)) }")
    }

    private mutating func require(_ condition: String) {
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
        // The size of a fixed field doesn't depend on its value, which must not look unused.
        self.measures += [Self.measure(bytes: 1)] + fields.map { "_ = \($0.name)" }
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
        guard required < fields.count else {
            self.add("writer.write(\(required) as UInt8)", "_ = \(read)", Self.measure(bytes: 1))
            return required
        }
        let branches = fields.indices[required...].reversed().map {
            "if \(fields[$0].differs(owner + fields[$0].name)) { count = \($0 + 1) } else"
        }
        let count = (["let count: UInt8"] + branches + ["{ count = \(required) }\n"])
            .joined(separator: "\n")
        self.add(
            count + "writer.write(count)", "let count = \(read)", count + Self.measure(bytes: 1))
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
                "var \(name): \(text) = nil\nif try reader.readBool(field: \(self.field)) {",
                "\(Self.measure(bytes: 1))\nif let \(name) = \(value) {\n_ = \(name)")
            let inner = try self.addValue(name, wrapped, mayLimitInteger: mayLimitInteger)
            self.add("} else { writer.write(false) }", "\(name) = .some(\(inner))\n}", "}")
        } else if let element = type.as(ArrayTypeSyntax.self)?.element, text != "[UInt8]" {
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
        } else {
            try self.addLeaf(value, text, into: name, mayLimitInteger: mayLimitInteger)
        }
        return name
    }

    /// Adds the statements for a value that isn't unrolled.
    private mutating func addLeaf(
        _ value: String, _ type: String, into name: String, mayLimitInteger: Bool
    ) throws {
        if type == "[UInt8]" {
            let limit = try self.takeLimit()
            self.add(
                "writer.writeBytes(\(value))",
                "let \(name) = try [UInt8](reader.readRaw(\(self.count(limit))))",
                "tally.add(length: \(value).count, limit: \(limit))")
        } else if type == "String" {
            let limit = try self.takeLimit()
            self.add(
                "writer.writeString(\(value))",
                "let \(name) = try reader.readUTF8(\(self.count(limit)), field: \(self.field))",
                "tally.add(length: \(value).utf8.count, limit: \(limit))")
        } else if type == "Int" {
            let limit = try self.takeLimit()
            self.add(
                "writer.write(UInt32(clamping: \(value)))",
                "let \(name) = try \(self.count(limit))",
                "tally.add(count: \(value), limit: \(limit))")
        } else if type == "Bool" {
            self.add(
                "writer.write(\(value))", "let \(name) = try reader.readBool(field: \(self.field))",
                Self.measure(bytes: 1))
        } else if let bytes = Self.integerBytes[type] {
            self.add(
                "writer.write(\(value))", "let \(name) = try reader.read(\(type).self)",
                Self.measure(bytes: bytes))
            if mayLimitInteger, let limit = self.limits.popLast() {
                self.reads.append(
                    "try reader.check(\(name), field: \(self.field), limit: \(limit))")
                self.measures.append("tally.require(\(value), limit: \(limit))")
            }
        } else {
            self.add(
                "\(value).encode(into: &writer)", "let \(name) = try \(type)(from: &reader)",
                "\(value).measure(into: &tally)")
        }
    }

    private mutating func openLoop(
        over value: String, _ order: String = "", into name: String, _ type: String
    ) throws {
        let limit = try self.takeLimit()
        self.add(
            "writer.write(UInt32(\(value).count))\nfor \(name) in \(value)\(order) {",
            """
            let \(name)Count = try \(self.count(limit))
            var \(name) = \(type)()
            if \(name)Count > 0 {
                \(name).reserveCapacity(Swift.min(\(name)Count, reader.remaining))
            }
            for _ in 0..<\(name)Count {
            """,
            """
            tally.add(count: \(value).count, limit: \(limit))
            for \(name) in \(value) {
            _ = \(name)
            """)
    }

    /// Uses up the current field's next limit.
    private mutating func takeLimit() throws -> String {
        guard !self.limits.isEmpty else {
            throw ExpansionError("\(self.field) needs a @Limit for each String, Int and collection")
        }
        return self.limits.removeFirst()
    }

    /// Returns an expression that reads a number within a limit.
    private func count(_ limit: String) -> String {
        "reader.readCount(field: \(self.field), limit: \(limit))"
    }

    private static func measure(bytes: Int) -> String { "tally.add(bytes: \(bytes))" }

    private func checkLimitsAreUsed() throws {
        guard self.limits.isEmpty else {
            throw ExpansionError("\(self.field) has an unused @Limit")
        }
    }

    /// Adds a statement to each method. Measuring has the encoder's control flow.
    private mutating func add(_ write: String, _ read: String, _ measure: String? = nil) {
        self.writes.append(write)
        self.reads.append(read)
        self.measures.append(measure ?? write)
    }
}
