import APIDocuments
import FileClient
import IORuntime
import Settings

/// `holdfast scan`: lists and releases the files that virus scanning blocks.
enum ScanCommand {
    static let subcommand = Subcommand(
        name: "scan", summary: VerifyCommand.subcommand.summary,
        help: """
            \(Self.verbs.usage(of: "scan"))

            For administrators, after holdfast login. The operator turns virus scanning on
            with holdfast config set scanning clamd=HOST:PORT.

            \(Self.verbs.summaries)

            Connection options: holdfast help connection

            """,
        verbs: Self.verbs, shared: ClientSettings.optionNames)

    private static let verbs: [Verb] = [
        Verb("list", help: "list blocked files that are infected or couldn't be scanned") { call in
            let drives = try await call.drives()
            var findings: [FindingsDocument.Entry] = []
            for verdict in ["infected", "not_scanned"] {
                findings += try await drives.list(
                    API.listFindings(query: [("verdict", verdict)], about: "list of findings"),
                    \.findings)
            }
            try call.list(
                findings, header: ["ID", "FILE", "SIZE", "VERDICT", "DETAIL"], json: \.self
            ) {
                (finding: FindingsDocument.Entry) -> [String] in
                let detail = finding.scan.signature ?? finding.scan.reason ?? ""
                return [
                    finding.id, finding.fileID, TransferText.size(finding.size),
                    finding.scan.verdict, detail,
                ]
            }
        },
        Verb("release", "ID", help: "let everyone with access read it; this is audited") { call in
            let id = call.operands[0]
            try await call.drives().send(API.releaseFinding(id, about: "finding \(id)"))
            try OutputLine.report("released \(id)")
        },
        Verb("again", help: "scan all files again, in the background") { call in
            try await call.drives().send(API.rescan(about: "virus scanning"))
            try OutputLine.report("all files will be scanned again")
        },
    ]
}
