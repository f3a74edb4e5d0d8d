import ChunkStore
import FileClient
import IORuntime
import Node
import OrderedStorage
import RocksStore
import Settings

enum VerifyCommand {
    static let subcommand = Subcommand(
        name: "verify", summary: "check the chunks of a cluster or a stopped node",
        help: """
            Usage: holdfast verify DIR [--json]

            Check the chunks of a stopped node without changing anything. DIR is the node's
            data directory, or its chunks subdirectory. Verifies the checksum of every
            record and frame, which needs no key, and cross-checks the index and segments.

            Exit status:
              0  everything is intact
              1  corrupt chunks were found and listed. The node repairs each from another
                 replica at its next start, or when the chunk is read
              2  invalid arguments, no chunk store in DIR, or DIR is in use

              --json             print the result as one JSON object, without progress
              --quiet            don't show progress

            """,
        parser: OptionParser(flags: ["json", "quiet"], operands: 1...1, operandName: "DIR"),
        run: { options, environment in
            let directory = options.operands[0]
            let isQuiet = options.flag("quiet") || options.flag("json")
            let files = environment.files
            do throws(NodeError) {
                try await environment.blocking(.disk) { () throws(NodeError) in
                    try DataDirectory.checkFormat(of: directory, files)
                }
            } catch { throw CommandError.usage("\(error)") }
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
                    throw CommandError.usage("no chunk store found in \(directory)")
                case .inUse(let directory):
                    throw CommandError.usage(
                        "\(directory) is in use; stop the node first")
                case .file(let failure): throw CommandError.failed("\(failure)")
                case .index(let failure): throw CommandError.failed("index: \(failure)")
                }
            }
            let text = options.flag("json") ? report.json : report.table
            guard Terminal.write(text, to: .output) else { return 1 }
            return report.isIntact ? 0 : 1
        })
}

/// Shows progress on standard error: one updating line on a terminal, otherwise a line every 10 %.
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
