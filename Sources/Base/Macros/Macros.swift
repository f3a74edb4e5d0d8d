// Macros is the compiler plugin behind `@Wire` and `@Memberwise`. It links against the swift-syntax
// libraries that the toolchain ships for its own macros, so it needs no package dependency.

@_spi(PluginMessage) import SwiftCompilerPluginMessageHandling
import SwiftSyntax
import SwiftSyntaxBuilder
import SwiftSyntaxMacros

/// Stands in for `CompilerPlugin`, whose module the toolchain doesn't ship.
@main struct Plugin: PluginProvider {
    static func main() throws {
        try CompilerPluginMessageListener(
            connection: try StandardIOMessageConnection(), provider: Plugin()
        ).main()
    }

    func resolveMacro(moduleName: String, typeName: String) -> any Macro.Type {
        typeName == "MarkerMacro" ? MarkerMacro.self : DerivingMacro.self
    }
}

/// Why a declaration can't be expanded. The compiler shows it at the attribute.
struct ExpansionError: Error, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }
}

/// `@Limit`, `@Tag`, `@Label` and `@Convertible` generate nothing. `DerivingMacro` reads them.
struct MarkerMacro: PeerMacro {
    static func expansion(
        of node: AttributeSyntax, providingPeersOf declaration: some DeclSyntaxProtocol,
        in context: some MacroExpansionContext
    ) -> [DeclSyntax] { [] }
}

/// `@Wire` and `@Memberwise`.
struct DerivingMacro: MemberMacro {
    static let formatMode = FormatMode.disabled

    static func expansion(
        of node: AttributeSyntax, providingMembersOf declaration: some DeclGroupSyntax,
        conformingTo protocols: [TypeSyntax], in context: some MacroExpansionContext
    ) throws -> [DeclSyntax] {
        let members = declaration.memberBlock.members.map(\.decl)
        let variables = members.compactMap { $0.as(VariableDeclSyntax.self) }
        let fields = try variables.compactMap(StoredField.init)
        guard node.attributeName.trimmedDescription == "Wire" else {
            return ["\(raw: Self.initializer(of: fields))"]
        }
        var codec = CodecSource(of: declaration.asProtocol((any NamedDeclSyntax).self)?.name.text)
        var texts: [String] = []
        if declaration.is(EnumDeclSyntax.self) {
            try codec.addEnum(members.compactMap { $0.as(EnumCaseDeclSyntax.self) })
        } else {
            try codec.addStruct(fields)
            if !members.contains(where: { $0.is(InitializerDeclSyntax.self) }) {
                texts.append(Self.initializer(of: fields))
            }
        }
        let names = variables.map { $0.bindings.first?.pattern.trimmedDescription }
        if names.contains("isWellFormed") { codec.addRule("self.isWellFormed") }
        return (texts + codec.methods).map { "\(raw: $0)" }
    }

    private static func initializer(of fields: [StoredField]) -> String {
        let parameters = fields.map { field in
            let escaping = field.isFunction ? "@escaping " : ""
            let type =
                field.isConvertible
                ? "some \(field.type.trimmed)Convertible" : "\(field.type.trimmed)"
            return "\(field.label ?? "") \(field.name): \(escaping)\(type)"
                + (field.defaultValue.map { " = \($0)" } ?? "")
        }
        let assignments = fields.map {
            "self.\($0.name) = \($0.name)" + ($0.isConvertible ? ".\($0.name)\n" : "\n")
        }
        return """
            \(fields.allSatisfy(\.isExported) ? "public" : "internal") \
            init(\(parameters.joined(separator: ", "))) {
            \(assignments.joined())}
            """
    }
}
