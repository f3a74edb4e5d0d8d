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
            let findings = try await ScanningClient(call.drives()).findings()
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
            try await ScanningClient(call.drives()).releaseFinding(call.operands[0])
            try OutputLine.report("released \(call.operands[0])")
        },
        Verb("again", help: "scan all files again, in the background") { call in
            try await ScanningClient(call.drives()).scanAgain()
            try OutputLine.report("all files will be scanned again")
        },
    ]
}
