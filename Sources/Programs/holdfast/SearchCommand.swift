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

            Print the files and folders whose names or paths contain all the words, in
            any order and ignoring case and accents, best match first. The search covers
            your drive, your teams' drives and what is shared with you. If a drive doesn't
            answer, it is named and the exit status is 3.

              --in PATH          search only this folder
              --type LIST        file, folder, image, video, audio, pdf, document,
                                 spreadsheet, presentation, archive or other
              --after TIME, --before TIME
                                 last changed: 2026-01-31 (UTC), 'yesterday 18:00' or 2d
              -l, --long         also print the time (UTC), the size, and the name of a
                                 shared item whose path is an ID
              --json             print one JSON object per line, with the fields id, path,
                                 name, isFolder, sizeBytes and lastModified

            Connection options: holdfast help connection

            """,
        parser: ClientCommand.parser(
            flags: ["long", "json"], shortFlags: ["l": "long"],
            values: ["in", "type", "after", "before"], operands: 0...Int.max, operandName: "WORD"),
        run: { options, environment in
            var query: [(String, String)] = []
            if !options.operands.isEmpty {
                query.append(("q", options.operands.joined(separator: " ")))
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
            let unavailable = try await RemoteSearch(drives, query: query).run { files in
                let lines = files.map { Self.line($0, options) }
                isWritten = Terminal.write(lines.joined(), to: .output)
                return isWritten
            }
            for drive in unavailable { ErrorLine.write("\(drive): not searched; try again later") }
            guard isWritten else { return ExitStatus.failure }
            return unavailable.isEmpty ? ExitStatus.success : ExitStatus.partialFailure
        })

    private static func line(_ file: FileDocument, _ options: ParsedOptions) -> String {
        guard options.flag("json") else {
            let isLong = options.flag("long")
            let line = ObjectList(isJSON: false, isHuman: true, isLong: isLong)
                .line(file, as: file.path)
            guard isLong, file.path == file.id else { return line }
            return "\(line.dropLast())  (\(TransferText.printable(file.name)))\n"
        }
        return JSONLine.object([
            "id": file.id, "path": file.path, "name": file.name, "isFolder": file.isFolder,
            "sizeBytes": file.sizeBytes, "lastModified": file.updated,
        ])
    }
}
