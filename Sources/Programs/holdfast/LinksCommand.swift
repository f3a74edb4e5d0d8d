import APIDocuments
import FileClient
import HTTPSyntax
import IORuntime
import Settings

/// `holdfast links`: lists and revokes the share links in all drives.
enum LinksCommand {
    static let subcommand = Subcommand(
        name: "links", summary: LinkCommand.subcommand.summary,
        help: """
            \(Self.verbs.usage(of: "links"))

            List or revoke the public links that you have created, in all drives. Their URLs
            aren't shown; see holdfast help drives.

            \(Self.verbs.summaries)

              --everyone         for administrators: the links of all users
              --user NAME        for administrators: the links of one user
              --json             print one JSON object per line; see holdfast help json

            Connection options: holdfast help connection

            """,
        verbs: Self.verbs, shared: ClientSettings.optionNames, isForOperators: false)

    private static let verbs: [Verb] = [
        Verb("[list]", "[--everyone] [--user NAME] [--json]", run: Self.list),
        Verb("revoke", "ID [--everyone] [--user NAME]") { call in
            guard try await Self.revoke(call, where: { $0 == call.operands[0] }) == 0 else {
                return
            }
            ErrorLine.write("link \(call.operands[0]) not found; see holdfast links")
            try ExitStatus.check(ExitStatus.notFound)
        },
        Verb("revoke-all", "[--everyone] [--user NAME] [--yes]") { call in
            guard call.options.flag("yes") else {
                throw CommandError.usage("revoked links can't be restored; add --yes to confirm")
            }
            _ = try await Self.revoke(call) { _ in true }
        },
        Verb("rules", help: "show what administrators allow, and how long deleted files stay") {
            let rules = try await $0.drives().fetch(API.getRules(about: "the rules for links"))
            let rows = [
                ["public links", rules.allowLinks ? "allowed" : "turned off"],
                ["password", rules.requirePassword ? "required" : "optional"],
                ["longest lifetime", rules.maxLifetimeDays.map { "\($0)d" } ?? "unlimited"],
                ["trash and versions", "kept for \(rules.retentionDays)d"],
            ]
            Terminal.write(ListedRows.text(rows), to: .output)
        },
    ]

    private static func isForOthers(_ call: Invocation) -> Bool {
        call.options.flag("everyone") || call.options.isGiven("user")
    }

    private static func links(_ call: Invocation) -> EndpointCall<ShareLinksDocument> {
        let list = Self.isForOthers(call) ? API.listAllLinks : API.listOwnLinks
        let query = call.options.value("user").map { [("user", $0)] } ?? []
        return list(query: query, about: "list of links")
    }

    private static func list(_ call: Invocation) async throws {
        var status = ExitStatus.success
        try await call.drives().pages(of: Self.links(call)) { page in
            status = ListedRows.write(page.links, call.options, json: Self.line) {
                let cells = ShareLinkCommand.cells($0.link)
                return [cells[0], $0.drive, $0.item ?? "-"] + cells.dropFirst()
            }
            return status == ExitStatus.success
        }
        try ExitStatus.check(status)
    }

    private static func line(_ entry: ShareLinksDocument.Entry) -> JSONLine.Object {
        ShareLinkCommand.line(entry.link, drive: entry.drive, item: entry.item)
    }

    /// Revokes the links whose IDs match, and returns their number.
    private static func revoke(_ call: Invocation, where matches: (String) -> Bool) async throws
        -> Int
    {
        let drives = try await call.drives()
        let revoke = Self.isForOthers(call) ? API.revokeAnyLink : API.revokeOwnLink
        var count = 0
        try await drives.pages(of: Self.links(call)) { (page) async throws(FileClientError) in
            for entry in page.links where matches(entry.link.settings.id) {
                let id = entry.link.settings.id
                // It may be gone already.
                try await drives.send(
                    revoke(entry.drive, id, about: "link \(id)"), accepting: [.notFound])
                OutputLine.write("revoked \(id)")
                count += 1
            }
            return true
        }
        return count
    }
}
