import APIDocuments
import FileClient
import IORuntime
import Settings

/// `holdfast jobs`: lists and cancels the copies, moves and rewinds that run on the server.
enum JobsCommand {
    static let subcommand = Subcommand(
        name: "jobs", summary: CopyCommand.copy.summary,
        help: """
            \(Self.verbs.usage(of: "jobs"))

            List your copies, moves and rewinds that run on the server, and the latest of
            the last day, oldest first: start, ID, status, items done, what it does,
            and why it failed.

            \(Self.verbs.summaries)

              --json             print one JSON object per line, with the fields id, kind,
                                 status, name, items, total, started and detail

            Connection options: holdfast help connection

            """,
        verbs: Self.verbs, shared: ClientSettings.optionNames, isForOperators: false)

    private static let verbs: [Verb] = [
        Verb("[list]", "[--json]", run: Self.list),
        Verb(
            "cancel", "ID",
            help: "stop a job. What it has finished stays, and a partly copied folder is removed"
        ) { call in
            let id = call.operands[0]
            try await call.drives().send(API.cancelJob(id, about: id))
            OutputLine.write("canceled \(id)")
        },
    ]

    private struct Line: Encodable {
        let id: String
        let kind: String
        let status: String
        let name: String
        let items: UInt64
        let total: UInt64
        let started: String
        let detail: String?
    }

    private static func list(_ call: Invocation) async throws {
        let jobs = try await call.drives().fetch(API.listJobs(about: "jobs")).elements
        let lines = jobs.sorted { $0.createdAt < $1.createdAt }.map { job -> Line in
            let others = job.selected.flatMap { $0 > 1 ? " and \($0 - 1) more" : nil } ?? ""
            return Line(
                id: job.id, kind: job.kind, status: job.status, name: job.name + others,
                items: job.items, total: job.totalItems, started: job.createdAt, detail: job.detail)
        }
        try call.list(lines, json: \.self) {
            let text = "\($0.kind) \($0.name)" + ($0.detail.map { ": \($0)" } ?? "")
            return [ListTime.text($0.started), $0.id, $0.status, "\($0.items)/\($0.total)", text]
        }
    }
}
