import ChunkStore
import FileClient
import IORuntime
import OrderedStorage
import RocksStore
import Settings

enum VerifyCommand {
    static let subcommand = Subcommand(
        name: "verify", summary: "check the chunks of a stopped node",
        help: """
            holdfast verify DIR [--json]

            Checks the chunks of a stopped node. DIR is the node's data directory, or the
            chunks directory in it. Verifies the checksums of every record and frame, which
            needs no key, and compares the index with the segments in both directions.
            Changes nothing. Refuses to run while a node uses the directory.

            Exit status 0: everything is intact. 1: something is damaged; each bad chunk is
            named, and the node replaces it from another copy at its next start or when the
            chunk is read. 2: wrong usage, no store, or the directory is in use.

              --json             print the result as one JSON object, and no progress
              --quiet            print no progress

            """,
        parser: OptionParser(flags: ["json", "quiet"], operands: 1...1, operandName: "DIR"),
        run: { options, environment async throws(CommandError) in
            let directory = options.operands[0]
            let isQuiet = options.flag("quiet") || options.flag("json")
            let files = environment.files
            let report: StoreReport
            do throws(StoreVerification.Failure) {
                report = try await environment.blocking(.disk) {
                    () throws(StoreVerification.Failure) in
                    let factory = RocksStoreFactory()
                    let bar = VerifyProgress(isQuiet: isQuiet)
                    defer { bar.end() }
                    return try StoreVerification.run(
                        directory, files, openIndex: factory.openReadOnly, progress: bar.show)
                }
            } catch {
                switch error {
                case .notAStore(let directory):
                    throw CommandError.usage("there is no store in \(directory)")
                case .inUse(let directory):
                    throw CommandError.usage(
                        "\(directory) is in use by a node; stop that one first")
                case .file(let failure): throw CommandError.failed("\(failure)")
                case .index(let failure): throw CommandError.failed("index: \(failure)")
                }
            }
            let text = options.flag("json") ? report.json : report.table
            guard Terminal.write(text, to: .output) else { return 1 }
            return report.isSound ? 0 : 1
        })
}

/// Shows the progress of a verification on standard error: one line that changes on a terminal,
/// otherwise a line for each tenth.
private final class VerifyProgress {
    private let isQuiet: Bool
    private let isTerminal = Terminal.isTerminal(.errors)
    private var tenths = 0

    init(isQuiet: Bool) { self.isQuiet = isQuiet }

    func show(_ segment: Int, of count: Int) {
        guard !self.isQuiet, count > 0 else { return }
        let text = "verifying segment \(segment + 1) of \(count)"
        if self.isTerminal {
            Terminal.write("\r\u{1B}[K" + text, to: .errors)
        } else if segment * 10 / count > self.tenths {
            self.tenths = segment * 10 / count
            Terminal.write(text + "\n", to: .errors)
        }
    }

    func end() {
        if !self.isQuiet, self.isTerminal { Terminal.write("\r\u{1B}[K", to: .errors) }
    }
}
