import FileClient
import IORuntime
import Settings

enum DiskUsageCommand {
    static let subcommand = Subcommand(
        name: "du", summary: StatCommand.subcommand.summary,
        help: """
            Usage: holdfast du [-sh] [PATH...]

            Show the total size and number of files in a folder and in each subfolder, with
            the total last. Without PATH, show your drive, or with an access key, every
            bucket. Sizes are logical sizes, before compression and replication.

              --depth N          folder levels to show, 0 to 64 (default 1)
              -s, --summarize    show only the total, like --depth 0
              -h, --human        print sizes with units (the default)
              --bytes            print exact sizes in bytes
              --json             print one JSON object per line; see holdfast help json

            Connection options: holdfast help connection

            """,
        parser: ClientCommand.parser(
            flags: ["bytes", "json", "summarize", "human"],
            shortFlags: ["s": "summarize", "h": "human", "b": "bytes"], values: ["depth"],
            operands: 0...Int.max, operandName: "PATH"),
        run: { options, environment in
            let client = try await ClientCommand.client(options, environment)
            let texts = options.operands.isEmpty && client.drives != nil ? ["."] : options.operands
            var paths = try await ClientCommand.paths(texts, client)
            let depth =
                try SettingSources(options: options).number("depth", in: 0...64)
                ?? (paths.isEmpty || options.flag("summarize") ? 0 : 1)
            let text = UsageText(isJSON: options.flag("json"), inBytes: options.flag("bytes"))
            var isWritten = true
            if paths.isEmpty {
                paths = try await client.objects.buckets().map { RemotePath(bucket: $0.name) }
            }
            for path in paths {
                try await client.store(of: path).usage(of: path, depth: depth) { usage in
                    isWritten = Terminal.write(text.line(usage), to: .output)
                    return isWritten
                }
                guard isWritten else { return ExitStatus.failure }
            }
            return ExitStatus.success
        })
}

private struct UsageText {
    let isJSON: Bool
    let inBytes: Bool

    private static let sizeColumns = 10
    private static let exactColumns = 16
    private static let countColumns = 9

    func line(_ usage: Usage) -> String {
        guard !self.isJSON else {
            return JSONLine.object([
                "name": usage.name, "objects": usage.objects, "sizeBytes": usage.sizeBytes,
            ])
        }
        let size = self.inBytes ? "\(usage.sizeBytes)" : TransferText.size(usage.sizeBytes)
        return " \(size)".rightAligned(in: self.inBytes ? Self.exactColumns : Self.sizeColumns)
            + " \(usage.objects)".rightAligned(in: Self.countColumns)
            + "  \(TransferText.printable(usage.name))\n"
    }

}
