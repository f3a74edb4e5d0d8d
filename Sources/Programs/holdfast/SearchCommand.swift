import APIDocuments
import FileClient
import Formats
import IORuntime
import Primitives
import Settings

enum SearchCommand {
    static let subcommand = Subcommand(
        name: "search", summary: ListCommand.subcommand.summary,
        help: """
            Usage: holdfast search [-l] [WORD…]

            Search the names and contents of files, ignoring case and accents. Items whose
            names or paths have all the words come first, and then files whose text has
            them. A word also finds longer words that begin with it, and in text, its other
            forms in the main European languages. There, an argument with spaces is a
            phrase. The search covers your drive, your teams' drives and your accepted
            shares. If a drive doesn't answer, the exit status is 3.

              --names            don't search the text of files
              --in PATH          search only this folder
              --type LIST        file, folder, image, video, audio, pdf, document,
                                 spreadsheet, presentation, archive or other
              --after TIME, --before TIME
                                 last changed: 2026-01-31, 'yesterday 18:00' or 2d
              -l, --long         also print the time, the size, the matching text,
                                 and the name of a shared item whose path is an ID
              --json             print one JSON object per line, with the fields id, path,
                                 name, isFolder, sizeBytes, lastModified and snippet

            Connection options: holdfast help connection

            """,
        parser: ClientCommand.parser(
            flags: ["long", "json", "names"], shortFlags: ["l": "long"],
            values: ["in", "type", "after", "before"], operands: 0...Int.max, operandName: "WORD"),
        run: { options, environment in
            var query: [(String, String)] = []
            if !options.operands.isEmpty {
                query.append(("q", options.operands.map(Self.quoted).joined(separator: " ")))
                if !options.flag("names") { query.append(("content", "true")) }
            }
            if let types = options.value("type") { query.append(("type", types)) }
            for name in ["after", "before"] {
                guard let time = try options.pastTime(name, now: environment.wallClock) else {
                    continue
                }
                query.append((name, ISOTime.text(time)))
            }
            guard !query.isEmpty else { throw CommandError.usage("missing argument WORD") }
            let drives = try await ClientCommand.drives(options, environment, for: "search")
            var isWritten = true
            if let folder = options.value("in") {
                query.append(("folder", try await drives.file(named: folder).id))
            }
            var content: SearchDocument.Content?
            let unavailable = try await RemoteSearch(drives, query: query).run { page in
                // Once a page reports a limited search, keep that report for the final note.
                if content?.limited != true { content = page.content }
                let lines = page.files.map { Self.line($0, options) }
                isWritten = Terminal.write(lines.joined(), to: .output)
                return isWritten
            }
            for drive in unavailable { ErrorLine.write("\(drive): not searched; try again later") }
            if let content { Terminal.write(Self.notes(on: content), to: .errors) }
            guard isWritten else { return ExitStatus.failure }
            return unavailable.isEmpty ? ExitStatus.success : ExitStatus.partialFailure
        })

    /// Restores the quotes that the shell has removed from a phrase.
    private static func quoted(_ operand: String) -> String {
        operand.containsByte(" ") && !operand.containsByte("\"") ? "\"\(operand)\"" : operand
    }

    private static func notes(on content: SearchDocument.Content) -> String {
        let notes: [(applies: Bool, text: String)] = [
            (!content.searched, "this server searches only names"),
            (content.unindexed > 0, "files that aren't indexed yet: \(content.unindexed)"),
            (content.truncated > 0, "files searched only in their first MiB: \(content.truncated)"),
            (content.limited, "the text of some files couldn't be searched"),
        ]
        return notes.filter { $0.applies }.map { "note: \($0.text)\n" }.joined()
    }

    /// Returns the line for a file's snippet. A pipe gets only paths, unless it asks for more.
    private static func snippetLine(of file: FileDocument, isLong: Bool) -> String {
        let isTerminal = Terminal.isTerminal(.output)
        guard isLong || isTerminal, let snippet = file.snippet else { return "" }
        let (start, end) = isTerminal ? ("\u{1b}[1m", "\u{1b}[0m") : ("*", "*")
        let pieces = snippet.map { (piece) -> String in
            let text = TransferText.printable(piece.text)
            return piece.match ? start + text + end : text
        }
        return "    \(pieces.joined())\n"
    }

    private static func line(_ file: FileDocument, _ options: ParsedOptions) -> String {
        guard options.flag("json") else {
            let isLong = options.flag("long")
            let line = ObjectList(isJSON: false, isHuman: true, isLong: isLong)
                .line(file, as: file.path)
            let snippet = Self.snippetLine(of: file, isLong: isLong)
            guard isLong, file.path == file.id else { return line + snippet }
            return "\(line.dropLast())  (\(TransferText.printable(file.name)))\n\(snippet)"
        }
        let snippet = file.snippet?.map { (piece) -> JSONLine.Object in
            ["text": piece.text, "match": piece.match]
        }
        return JSONLine.object([
            "id": file.id, "path": file.path, "name": file.name, "isFolder": file.isFolder,
            "sizeBytes": file.sizeBytes, "lastModified": file.updated, "snippet": snippet,
        ])
    }
}
