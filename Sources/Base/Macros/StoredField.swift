import SwiftSyntax
import SwiftSyntaxBuilder

/// A stored property, or an associated value of an enum's case.
struct StoredField {
    let name: String
    let type: TypeSyntax
    let defaultValue: String?
    /// The argument label, if it isn't the name.
    let label: String?
    /// The arguments of `@Limit`.
    private(set) var limits: [String] = []
    /// Whether other modules can read it.
    private(set) var isExported = false
    /// Whether it is marked `@Convertible`.
    private(set) var isConvertible = false

    init(_ parameter: EnumCaseParameterSyntax, at index: Int) {
        self.name = "value\(index)"
        self.type = parameter.type
        self.defaultValue = parameter.defaultValue?.value.trimmedDescription
        self.label = parameter.firstName?.text
    }

    /// Returns `nil` for a property that is static, computed or constant.
    init?(_ variable: VariableDeclSyntax) throws {
        let modifiers = variable.modifiers.map(\.trimmedDescription)
        let isVariable = variable.bindingSpecifier.text == "var"
        guard !modifiers.contains("static"), let binding = variable.bindings.first,
            isVariable || binding.initializer == nil
        else { return nil }
        self.name = binding.pattern.trimmedDescription
        if case .accessors(let accessors) = binding.accessorBlock?.accessors {
            // A property with only `willSet` or `didSet` is still stored.
            guard accessors.allSatisfy({ $0.accessorSpecifier.text.hasSuffix("Set") }) else {
                return nil
            }
        } else if binding.accessorBlock != nil {
            return nil
        }
        let value = binding.initializer?.value
        guard let type = binding.typeAnnotation?.type ?? value.flatMap(Self.type),
            variable.bindings.count == 1
        else { throw ExpansionError("declare '\(self.name)' by itself, with its type") }
        self.type = type
        self.defaultValue =
            value?.trimmedDescription
            ?? (isVariable && type.is(OptionalTypeSyntax.self) ? "nil" : nil)
        self.label = variable.attributes.arguments(of: "Label").first?.filter { $0 != "\"" }
        self.limits = variable.attributes.arguments(of: "Limit")
        self.isConvertible = variable.attributes.contains {
            $0.trimmedDescription == "@Convertible"
        }
        self.isExported = modifiers.contains("package") || modifiers.contains("public")
    }

    private static func type(of value: ExprSyntax) -> TypeSyntax? {
        if value.is(BooleanLiteralExprSyntax.self) { return "Bool" }
        if value.is(IntegerLiteralExprSyntax.self) { return "Int" }
        if value.is(StringLiteralExprSyntax.self) { return "String" }
        return value.as(FunctionCallExprSyntax.self).map { "\(raw: $0.calledExpression.trimmed)" }
    }

    var isFunction: Bool {
        (self.type.as(AttributedTypeSyntax.self)?.baseType ?? self.type).is(FunctionTypeSyntax.self)
    }

    /// Returns an expression that tells whether `value` differs from the default.
    func differs(_ value: String) -> String {
        let isCollection = ["[]", "[:]", "\"\""].contains(self.defaultValue)
        return isCollection ? "!\(value).isEmpty" : "\(value) != (\(self.defaultValue ?? ""))"
    }
}

extension AttributeListSyntax {
    /// Returns the arguments of an attribute, or none if it is absent.
    func arguments(of name: String) -> [String] {
        self.compactMap { $0.as(AttributeSyntax.self) }
            .first { $0.attributeName.trimmedDescription == name }?
            .arguments?.as(LabeledExprListSyntax.self)?.map(\.expression.trimmedDescription) ?? []
    }
}
