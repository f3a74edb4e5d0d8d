import ChunkStore
import FileClient
import IORuntime
import Node
import OrderedStorage
import RocksStore
import Settings

enum VerifyCommand {
    static let subcommand = Subcommand(
        name: "verify", summary: "check chunks; list damaged or infected files",
        help: """
            Usage: holdfast verify DIR [--json]

            Check the chunks of a stopped node without changing anything. DIR is the node's
            data directory, or one of its disks. Verifies the checksum of every
            record and frame, which needs no key, and cross-checks the index and segments.

            Exit status:
              0  everything is intact
              1  corrupt chunks were found and listed. The node repairs each from another
                 replica at its next start, or when the chunk is read. Or a disk is missing
              2  invalid arguments, no chunk store in DIR, or DIR is in use

              --json             print one JSON object for each disk, without progress
              --quiet            don't show progress

            """,
        parser: OptionParser(flags: ["json", "quiet"], operands: 1...1, operandName: "DIR"),
        isForOperators: true,
        run: { options, environment in
            let directory = options.operands[0]
            do {
                try await environment.withFiles { try DataDirectory.checkFormat(of: directory, $0) }
            } catch { throw CommandError.usage("\(error)") }
            return try await environment.withFiles { files in
                let list = try DiskList(of: directory, files)
                guard !list.entries.isEmpty else {
                    return try Self.verify(directory, index: nil, options, files) ? 0 : 1
                }
                // Disks may have swapped paths, so each is identified by the ID found on it.
                var unverified = list.entries
                for path in list.entries.map(\.path) {
                    do {
                        guard let id = try DiskList.id(at: path, files),
                            unverified.contains(where: { $0.id == id })
                        else { throw CommandError.failed("\(path) is not mounted") }
                        if list.entries.count > 1, !options.flag("json") { OutputLine.write(path) }
                        let index = list.indexDirectory + "/" + id
                        if try Self.verify(path, index: index, options, files) {
                            unverified.removeAll { $0.id == id }
                        }
                    } catch {
                        if CommandError(error).exitStatus == ExitStatus.usage { throw error }
                        ErrorLine.write("\(error)")
                    }
                }
                return unverified.isEmpty ? 0 : 1
            }
        })

    /// Prints the report on one disk, and returns whether it is intact. Blocking.
    private static func verify(
        _ path: String, index: String?, _ options: ParsedOptions, _ files: any FileSystem
    ) throws -> Bool {
        let report: StoreReport
        do {
            let factory = RocksStoreFactory()
            let bar = VerifyProgress(isQuiet: options.flag("quiet") || options.flag("json"))
            defer { bar.end() }
            report = try StoreVerification.run(
                path, index: index, files, openIndex: factory.openReadOnly, progress: bar.show)
        } catch let error as StoreVerification.Failure {
            switch error {
            case .notAStore: throw CommandError.usage("no chunk store found in \(path)")
            case .inUse: throw CommandError.usage("\(path) is in use; stop the node first")
            }
        } catch { throw CommandError.failed("\(error)") }
        let text = options.flag("json") ? report.json : report.table
        return Terminal.write(text, to: .output) && report.isIntact
    }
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
