import FileClient
import IORuntime
import Settings

enum StatCommand {
    static let subcommand = Subcommand(
        name: "stat", summary: "show details of objects and buckets",
        help: """
            holdfast stat BUCKET[/KEY]…

            Shows size, time, entity tag, type, checksums and fields of each object, or when
            a bucket was created. Exit status 4 if one does not exist; the others are still
            shown.

              --json             print one JSON object per line; see holdfast help json
            \(ClientCommand.optionsHelp)
            """,
        parser: ClientCommand.parser(
            flags: ["json"], operands: 1...Int.max, operandName: "BUCKET[/KEY]"),
        run: { options, environment async throws(CommandError) in
            let client = try await ClientCommand.client(options, environment)
            let paths = try await ClientCommand.paths(options.operands, client)
            var status = ExitStatus.done
            for (number, path) in paths.enumerated() {
                do throws(FileClientError) {
                    let isJSON = options.flag("json")
                    let shown = try await StatText.of(path, client, isJSON: isJSON)
                    let text = number > 0 && !isJSON ? "\n" + shown : shown
                    guard Terminal.write(text, to: .output) else { return ExitStatus.failed }
                } catch {
                    guard ExitStatus.of(error) == ExitStatus.notFound else {
                        throw CommandError.transfer(error)
                    }
                    ErrorLine.write("\(error)")
                    status = ExitStatus.notFound
                }
            }
            return status
        })
}

private enum StatText {
    private struct Object: Encodable {
        let bucket: String
        let key: String
        let sizeBytes: UInt64
        let lastModified: String
        let etag: String
        let contentType: String?
        let sha256: String?
        let checksums: [String: String]
        let headers: [String: String]
    }

    private struct Folder: Encodable {
        let id: String
        let path: String
        let name: String
        let owner: String
        let files: Int
        let folders: Int
        let sizeBytes: UInt64
        let lastModified: String
    }

    /// A folder or a drive that others share.
    private static func text(of folder: DriveFile, isJSON: Bool) -> String {
        guard isJSON else {
            return Self.table([
                ("folder", folder.path), ("name", folder.name), ("owner", folder.owner),
                ("size", "\(folder.sizeBytes) bytes (\(TransferText.size(folder.sizeBytes)))"),
                ("files", "\(folder.fileCount)"), ("folders", "\(folder.folderCount)"),
                ("modified", ListTime.text(folder.updated) + " UTC"), ("id", folder.id),
            ])
        }
        return JSONLine.text(
            Folder(
                id: folder.id, path: folder.path, name: folder.name, owner: folder.owner,
                files: folder.fileCount, folders: folder.folderCount, sizeBytes: folder.sizeBytes,
                lastModified: folder.updated))
    }

    static func of(
        _ path: RemotePath, _ client: FileClient, isJSON: Bool
    ) async throws(FileClientError) -> String {
        if path.home == .sharedDrive, let folder = try await client.drives?.find(path.description),
            folder.isFolder
        {
            return Self.text(of: folder, isJSON: isJSON)
        }
        // The id of a shared file is a whole path.
        guard !path.isBucket || path.home == .sharedDrive else {
            return try await Self.bucket(path, client, isJSON: isJSON)
        }
        guard let facts = try await client.objects.facts(path) else {
            throw try await client.objects.isFolder(path) ? .isFolder(path) : .nothingThere(path)
        }
        guard isJSON else { return Self.lines(of: facts) }
        return JSONLine.text(
            Object(
                bucket: path.bucket, key: path.key, sizeBytes: facts.sizeBytes,
                lastModified: facts.lastModified, etag: facts.etag,
                contentType: facts.contentType, sha256: facts.sha256,
                checksums: Dictionary(facts.checksums.map { ($0.algorithm, $0.value) }) { $1 },
                headers: Dictionary(facts.headers.map { ($0.name, $0.value) }) { $1 }))
    }

    private static func bucket(
        _ path: RemotePath, _ client: FileClient, isJSON: Bool
    ) async throws(FileClientError) -> String {
        guard
            let found = try await client.objects.buckets().first(where: { $0.name == path.bucket })
        else { throw .nothingThere(path) }
        guard isJSON else {
            return Self.table([
                ("bucket", found.name), ("created", ListTime.text(found.created) + " UTC"),
            ])
        }
        return JSONLine.text(JSONLine.Bucket(bucket: found.name, created: found.created))
    }

    private static func lines(of facts: ObjectFacts) -> String {
        var rows = [
            ("bucket", facts.path.bucket), ("key", facts.path.key),
            ("size", "\(facts.sizeBytes) bytes (\(TransferText.size(facts.sizeBytes)))"),
            ("modified", ListTime.text(facts.lastModified) + " UTC"), ("etag", facts.etag),
        ]
        if let type = facts.contentType { rows.append(("type", type)) }
        if let sha256 = facts.sha256 { rows.append(("sha256", sha256)) }
        for checksum in facts.checksums {
            // S3 writes checksums in Base64; the one above is hexadecimal.
            rows.append(("\(checksum.algorithm) (base64)", checksum.value))
        }
        return Self.table(rows + facts.headers.map { ($0.name, $0.value) })
    }

    private static func table(_ rows: [(name: String, value: String)]) -> String {
        let width = rows.map(\.name.count).max() ?? 0
        return rows.map { row in
            row.name + String(repeating: " ", count: width - row.name.count + 2)
                + TransferText.printable(row.value) + "\n"
        }.joined()
    }
}
