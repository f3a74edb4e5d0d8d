import Formats
import IORuntime
import Node
import Primitives
import Settings
import StoreNode

/// `holdfast scrub`: verifies the chunks on the stores' disks, and shows the progress.
enum ScrubCommand {
    static let subcommand = Subcommand(
        name: "scrub", summary: VerifyCommand.subcommand.summary,
        help: """
            \(Self.verbs.usage(of: "scrub"))

            Read every chunk on every store from its disk and verify its checksums, at up to
            --scrub-rate-mib. Bad chunks are repaired from other copies. The command shows
            the progress and waits. The scrub continues if you interrupt it, or if a node
            restarts; run the command again to keep waiting. Exits with 1 if a chunk was bad
            or a store or disk didn't respond.

            Each store also scrubs slowly by itself, every --scrub-interval (7 days).

            \(Self.verbs.summaries)

              --node ID   only this store
              --dir DIR   the cluster's directory, if it isn't the default

            """,
        verbs: Self.verbs)

    private static let verbs: [Verb] = [
        Verb("", "[--node ID] [--dir DIR]") { try await Self.scrub($0, starts: true) },
        Verb(
            "status", "[--node ID] [--dir DIR]",
            help: "only show each store's running and last scrub"
        ) { try await Self.scrub($0, starts: false) },
    ]

    private static func scrub(_ call: Invocation, starts: Bool) async throws {
        let node = try call.settings.number("node", in: 1...Int(Int32.max))
        let scrubs = try await Scrubs(of: call.cluster(), node: node.map { NodeID(UInt32($0)) })
        let reports = starts ? await Self.run(scrubs) : await scrubs.reports()
        for report in reports { Results.write(report.description, json: Self.line(report)) }
        if let silent = reports.first(where: { $0.status == nil }) {
            throw CommandError.failed(
                "node \(silent.node) isn't responding; see `holdfast status`", code: .unavailable)
        }
        if starts, let partial = reports.first(where: { $0.status?.last?.skippedDisks != 0 }) {
            throw CommandError.failed(
                "node \(partial.node) has an offline disk; see `holdfast status`")
        }
        let bad = reports.filter { $0.status?.last?.badChunks != 0 }.map { "node \($0.node)" }
        guard starts, !bad.isEmpty else { return }
        throw CommandError.failed(
            "\(bad.joined(separator: ", ")) had bad chunks, which are repaired if another copy is "
                + "intact. Check the disks, and scrub again once no copies are missing")
    }

    private static func line(_ report: Scrubs.Report) -> JSONLine.Object {
        func object(_ pass: ScrubStatus.Pass?) -> JSONLine.Object? {
            guard let pass else { return nil }
            let finished: String? = pass.finished.map { ISOTime.text($0) }
            let result: JSONLine.Object = [
                "started": ISOTime.text(pass.started), "finished": finished,
                "totalChunks": pass.totalChunks, "checkedChunks": pass.checkedChunks,
                "badChunks": pass.badChunks, "skippedDisks": pass.skippedDisks,
            ]
            return result
        }
        let isResponding = report.status != nil
        return [
            "node": report.node.rawValue, "responding": isResponding,
            "current": object(report.status?.current), "last": object(report.status?.last),
        ]
    }

    /// Shows the progress on one line of a terminal, and otherwise with a line for each percent.
    private static func run(_ scrubs: Scrubs) async -> [Scrubs.Report] {
        let isTerminal = Terminal.isTerminal(.errors)
        var shown: UInt64?
        defer { if isTerminal { Terminal.write("\r\u{1b}[K", to: .errors) } }
        return await scrubs.run { reports in
            let passes = reports.compactMap(\.pass)
            let total = passes.reduce(0) { $0 &+ $1.totalChunks }
            let checked = min(total, passes.reduce(0) { $0 &+ $1.checkedChunks })
            let bad = passes.reduce(0) { $0 &+ $1.badChunks }
            let percent = checked &* 100 / max(1, total)
            guard isTerminal || percent != shown else { return }
            shown = percent
            let line = "scrubbing: \(percent) %, \(checked) of \(total) chunks, \(bad) bad"
            Terminal.write(isTerminal ? "\r\(line)\u{1b}[K" : line + "\n", to: .errors)
        }
    }
}
