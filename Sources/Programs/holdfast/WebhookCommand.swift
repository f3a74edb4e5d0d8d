import APIDocuments
import FileClient
import IORuntime
import Settings

/// `holdfast webhook`: manages the webhooks on drives and folders.
enum WebhookCommand {
    static let subcommand = Subcommand(
        name: "webhook", summary: "send a folder's changes to a URL",
        help: """
            \(Self.verbs.usage(of: "webhook"))

            A webhook posts the changes in a drive or folder to a URL, signed as Standard
            Webhooks specifies. It reports only what its creator can see.

            \(Self.verbs.summaries)

              --all              for administrators: the webhooks of all users

            Connection options: holdfast help connection

            """,
        verbs: Self.verbs, shared: ClientSettings.optionNames)

    private static let verbs: [Verb] = [
        Verb("add", "PATH URL [--if-needed]", help: "print the new webhook's ID and signing secret")
        {
            call in
            let drives = try await call.drives()
            let folder = try await drives.file(named: call.operands[0])
            if call.options.flag("if-needed") {
                let own = try await Self.own(drives)
                if own.contains(where: { $0.folderID == folder.id && $0.url == call.operands[1] }) {
                    throw CommandError.failed("the webhook already exists", code: .alreadyExists)
                }
            }
            let webhook = Requests.NewWebhook(folderID: folder.id, url: call.operands[1])
            let created = try await drives.fetch(
                API.createWebhook(body: webhook, about: folder.path))
            try call.list([created], json: \.self) { [$0.id, $0.secret] }
            ErrorLine.note("save the secret now; it can't be shown again")
        },
        Verb("list", "[--all]") { call in
            let (drives, all) = (
                try await call.drives(), API.listAllWebhooks(about: "list of webhooks")
            )
            let webhooks =
                try await call.options.flag("all") ? drives.list(all, \.elements) : Self.own(drives)
            try call.list(webhooks, json: \.self) {
                [$0.id, $0.path ?? $0.createdBy, $0.url ?? $0.host, $0.status, $0.detail ?? ""]
            }
        },
        Verb("deliveries", "ID", help: "list the latest attempts, newest first") { call in
            let webhooks = try await Self.own(call.drives())
            guard let webhook = webhooks.first(where: { $0.id == call.operands[0] }) else {
                throw CommandError(
                    "webhook \(call.operands[0]) not found; see holdfast webhook list",
                    status: ExitStatus.notFound)
            }
            try call.list(webhook.deliveries, json: \.self) {
                [ListTime.text($0.time), $0.id, $0.detail]
            }
        },
        Verb("test", "ID", help: "send a test message, and say how that went") { call in
            let id = call.operands[0]
            let delivery = try await call.drives().fetch(
                API.testWebhook(id, about: "webhook \(id)"))
            Results.write(json: [
                "succeeded": delivery.succeeded, "status": delivery.status,
                "detail": delivery.detail,
            ])
            guard delivery.succeeded else { throw CommandError.failed(delivery.detail) }
            try OutputLine.report(delivery.detail)
        },
        Verb("enable", "ID", help: "resume a disabled webhook where it stopped") { call in
            let id = call.operands[0]
            try await call.drives().send(API.enableWebhook(id, about: "webhook \(id)"))
            try OutputLine.report("enabled webhook \(id)")
        },
        Verb("delete", "ID [--all]", also: "[--if-needed]") { call in
            let (id, drives) = (call.operands[0], try await call.drives())
            let delete = call.options.flag("all") ? API.deleteAnyWebhook : API.deleteWebhook
            do {
                try await drives.send(delete(id, about: "webhook \(id)"))
            } catch let error as FileClientError {
                var failure = CommandError(error)
                if case .refused(let refusal, _) = error, refusal.code == "no-such-webhook" {
                    failure.code = .alreadyAbsent
                }
                throw failure
            }
            try OutputLine.report("deleted webhook \(id)")
        },
    ]

    private static func own(_ drives: DriveClient) async throws -> [WebhookDocument] {
        try await drives.fetch(API.listWebhooks(about: "list of webhooks")).elements
    }
}
