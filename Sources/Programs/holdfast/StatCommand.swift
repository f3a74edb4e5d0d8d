import APIDocuments
import FileClient
import IORuntime
import Settings

enum StatCommand {
    static let subcommand = Subcommand(
        name: "stat", summary: "show details of files, used space and locks",
        help: """
            Usage: holdfast stat PATH…

            Show the size, modification time, ETag, content type, checksums and headers of
            each file, the totals of a drive's folder, or the creation time of a bucket. If
            a path doesn't exist, the others are still shown and the exit status is 4.

            Like link, share, unshare and versions, it also takes a local path in a synced
            folder, such as ~/Holdfast/plan.pdf, and uses the session of holdfast login.
            It waits a few seconds for sync, and fails if the item is ignored, or was
            changed, added or renamed on only one side. If sync isn't running, it reads the
            item to compare it with the server. A symbolic link there means the link itself.

            A relative path is also a path in your drive (holdfast help paths). If only one
            of the two exists, that is meant. If they are different items, the path is
            refused. Scripts should write "$PWD/plan.pdf" or /DRIVE/plan.pdf.

              --json             print one JSON object per line; see holdfast help json

            Connection options: holdfast help connection

            """,
        parser: ClientCommand.parser(
            flags: ["json"], operands: 1...Int.max, operandName: "PATH"),
        run: { options, environment in
            let client = try await ClientCommand.client(options, environment)
            var (operands, status) = ([String](), ExitStatus.success)
            for text in options.operands {
                do {
                    let synced = try await SyncedOperand.file(
                        named: text, isReadOnly: true, client, environment)
                    operands.append(synced.map { "/" + $0.path } ?? text)
                } catch let error as CommandError where error.exitStatus == ExitStatus.notFound {
                    ErrorLine.write("\(error)")
                    status = ExitStatus.notFound
                }
            }
            let paths = try await ClientCommand.paths(operands, client)
            for (number, path) in paths.enumerated() {
                do {
                    let isJSON = options.flag("json")
                    let shown = try await StatText.of(path, client, isJSON: isJSON)
                    let text = number > 0 && !isJSON ? "\n" + shown : shown
                    guard Terminal.write(text, to: .output) else { return ExitStatus.failure }
                } catch let error as FileClientError {
                    guard ExitStatus.of(error) == ExitStatus.notFound else { throw error }
                    ErrorLine.write("\(error)")
                    status = ExitStatus.notFound
                }
            }
            return status
        })
}

private enum StatText {
    /// Describes a drive, or a folder in one.
    private static func text(of folder: FileDocument, isJSON: Bool) -> String {
        guard isJSON else {
            return Self.table([
                ("folder", folder.path), ("name", folder.name), ("owner", folder.owner),
                ("size", Self.size(folder.sizeBytes)),
                ("files", "\(folder.fileCount)"), ("folders", "\(folder.folderCount)"),
                ("modified", ListTime.zoned(folder.updated)), ("id", folder.id),
            ])
        }
        return JSONLine.object([
            "id": folder.id, "path": folder.path, "name": folder.name, "owner": folder.owner,
            "files": folder.fileCount, "folders": folder.folderCount, "sizeBytes": folder.sizeBytes,
            "lastModified": folder.updated,
        ])
    }

    static func of(_ path: RemotePath, _ client: FileClient, isJSON: Bool) async throws -> String {
        if path.home != .bucket, let folder = try await client.drives?.file(at: path),
            folder.isFolder
        {
            return Self.text(of: folder, isJSON: isJSON)
        }
        // The ID of a shared file is a complete path, although it looks like a bucket.
        guard !path.isBucket || path.home == .sharedDrive else {
            return try await Self.bucket(path, client, isJSON: isJSON)
        }
        let store = client.store(of: path)
        guard let object = try await store.metadata(path, version: nil) else {
            if try await store.isFolder(path) { throw FileClientError.isFolder(path) }
            throw FileClientError.noSuchObject(path)
        }
        guard isJSON else { return Self.lines(of: object, at: path) }
        return JSONLine.object([
            "bucket": path.bucket, "key": path.key, "sizeBytes": object.sizeBytes,
            "lastModified": object.lastModified, "etag": object.etag,
            "contentType": object.contentType, "sha256": object.sha256,
            "damaged": object.isDamaged ? true : nil,
            "checksums": Dictionary(object.checksums.map { ($0.algorithm, $0.value) }) { $1 },
            "headers": Dictionary(object.headers.map { ($0.name, $0.value) }) { $1 },
        ])
    }

    private static func bucket(
        _ path: RemotePath, _ client: FileClient, isJSON: Bool
    ) async throws -> String {
        guard
            let found = try await client.objects.buckets().first(where: { $0.name == path.bucket })
        else { throw FileClientError.noSuchObject(path) }
        guard isJSON else {
            return Self.table([
                ("bucket", found.name), ("created", ListTime.zoned(found.created)),
            ])
        }
        return JSONLine.object(["bucket": found.name, "created": found.created])
    }

    private static func lines(of object: ObjectMetadata, at path: RemotePath) -> String {
        var rows = [("bucket", path.bucket), ("key", path.key)]
        if path.home != .bucket { rows = [("file", path.description)] }
        rows += [
            ("size", Self.size(object.sizeBytes)),
            ("modified", ListTime.zoned(object.lastModified)), ("etag", object.etag),
        ]
        if let type = object.contentType { rows.append(("type", type)) }
        if let sha256 = object.sha256 { rows.append(("sha256", sha256)) }
        if object.isDamaged { rows.append(("damaged", "yes; upload it again from a good copy")) }
        for checksum in object.checksums {
            // S3 checksums are Base64, unlike the hexadecimal SHA-256 above.
            rows.append(("\(checksum.algorithm) (base64)", checksum.value))
        }
        return Self.table(rows + object.headers.map { ($0.name, $0.value) })
    }

    private static func size(_ bytes: UInt64) -> String {
        TransferText.counted(bytes, "byte") + (bytes < 1000 ? "" : " (\(TransferText.size(bytes)))")
    }

    private static func table(_ rows: [(name: String, value: String)]) -> String {
        ListedRows.text(rows.map { [$0.name, $0.value] })
    }
}
