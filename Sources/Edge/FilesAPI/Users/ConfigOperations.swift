import APIDocuments
import Catalog
import ClusterClient
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// The cluster's configuration.
enum ConfigOperations {
    static func list(_ request: FilesRequest) async throws -> DocumentList<ConfigSectionDocument> {
        let config = try await request.accounts.config()
        return DocumentList(ConfigSection.all.map { Self.document(config[$0]) })
    }

    static func change(_ request: FilesRequest) async throws -> ConfigSectionDocument {
        let section = try Self.section(of: request)
        guard !section.isOperatorOnly else {
            throw Refusal(
                .operatorOnly, code: "forbidden",
                "Only the operator can change this, with: holdfast config set \(section.name)")
        }
        // The fields depend on the section, so no document declares them.
        let body = try await request.jsonBody(maxBytes: FilesRequest.defaultMaxBodyBytes)
        let known = section.fields.map(\.name)
        var changes: [String: String] = [:]
        for member in try FilesRequest.members(of: body) {
            guard known.contains(member.name) else {
                throw Refusal.invalid(.unknown(member.name, "field", known: known))
            }
            guard let text = String?(json: member.value) else {
                throw Refusal.invalid(member.name, "\(member.name) must be a string")
            }
            changes[member.name] = text ?? ""
        }
        try await request.accounts.change(section, changes)
        let config = try await request.accounts.config()
        request.users.directory.forgetConfig()
        return Self.document(config[section])
    }

    static func test(_ request: FilesRequest, _ body: Requests.ConfigTest) async throws
        -> DocumentList<ConfigFindingDocument>
    {
        let section = try Self.section(of: request)
        let findings = try await request.accounts.test(section, input: body.input ?? "")
        return DocumentList(findings.map { ConfigFindingDocument(ok: $0.isOK, text: $0.text) })
    }

    private static func section(of request: FilesRequest) throws -> ConfigSection {
        guard let section = ConfigSection.named(request.captures[0]) else {
            let names = ConfigSection.all.map(\.name).joined(separator: ", ")
            throw Refusal(.notFound, code: "not-found", "The sections are \(names)")
        }
        return section
    }

    private static func document(_ values: ConfigValues) -> ConfigSectionDocument {
        let section = values.section
        let fields = section.fields.map { field in
            let (kind, range, choices): (String, ClosedRange<Int>?, [String]) =
                switch field.kind {
                case .number(let range): ("number", range, [])
                case .days(let range): ("days", range, [])
                case .choice(let words): ("choice", nil, words)
                case .text, .url, .flag, .lines, .secret: ("\(field.kind)", nil, [])
                }
            let redacted = field.redacted.map { values.lines(field.name).compactMap($0) }
            return ConfigSectionDocument.Field(
                name: field.name, kind: kind, label: field.label, help: field.help,
                value: redacted?.joined(separator: "\n") ?? values[field.name],
                defaultValue: field.defaultValue,
                isSet: values.isSet(field), erasesSecret: field.erasesSecret, choices: choices,
                min: range?.lowerBound, max: range?.upperBound)
        }
        return ConfigSectionDocument(
            name: section.name, title: section.title, help: section.help,
            operatorOnly: section.isOperatorOnly, testHelp: section.testHelp,
            testInput: section.testInput, changedAt: values.row.changed.map { ISOTime.text($0) },
            fields: fields)
    }
}
