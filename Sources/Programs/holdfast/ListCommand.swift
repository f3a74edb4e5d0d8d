import APIDocuments
import FileClient
import IORuntime
import Primitives
import Settings

enum ListCommand {
    static let subcommand = Subcommand(
        name: "ls", summary: "list folders; search names and contents",
        help: """
            Usage: holdfast ls [-lhR] [PATH…]

            List files and folders, by default those in your drive. holdfast ls / lists your
            drives, your buckets and what is shared with you. See also holdfast help paths.

            For BUCKET[/PREFIX], list the objects whose keys start with PREFIX, always with
            time and size. Keys that contain a further / are grouped into folders. With an
            access key and no PATH, list the buckets.

              -l, --long         also print the modification time and the size in bytes
              -lh, --human       print sizes such as 1.2 MB
              -R, --recursive    list the files in all subfolders
              -a, --all          no effect: names that start with a dot are always listed
              --json             print one JSON object per line; see holdfast help json

            Connection options: holdfast help connection

            """,
        parser: ClientCommand.parser(
            flags: ["long", "human", "recursive", "all", "json"],
            shortFlags: ["l": "long", "h": "human", "R": "recursive", "a": "all"],
            operands: 0...Int.max, operandName: "PATH"),
        run: { options, environment in
            let client = try await ClientCommand.client(options, environment)
            let list = ObjectList(
                isJSON: options.flag("json"), isHuman: options.flag("human"),
                isLong: options.flag("long") || options.flag("human"),
                isRecursive: options.flag("recursive"))
            let texts =
                options.operands.isEmpty ? [client.drives == nil ? "/" : "."] : options.operands
            guard texts != ["/"] else {
                let isWritten = try await list.showRoot(client)
                return isWritten ? ExitStatus.success : ExitStatus.failure
            }
            let paths = try await ClientCommand.paths(texts, client)
            var isWritten = true
            let status = try await ClientCommand.forEach(zip(texts, paths)) { operand in
                guard isWritten else { return }
                isWritten = try await list.show(
                    operand.1, typedAs: operand.0, hasHeading: texts.count > 1, client)
            }
            return isWritten ? status : ExitStatus.failure
        })
}

/// Writes listings to standard output. Each method returns false if the output is closed.
struct ObjectList {
    let isJSON: Bool
    let isHuman: Bool
    var isLong: Bool
    var isRecursive = false

    private static let sizeColumns = 14

    /// Lists the buckets, drives and shared items.
    func showRoot(_ client: FileClient) async throws -> Bool {
        var buckets: [ListedBucket] = []
        do { buckets = try await client.objects.buckets() } catch {
            // A session for files only has a drive, but can't list buckets.
            guard case FileClientError.refused(let refusal, _) = error,
                refusal.code == "AccessDenied",
                let own = try await client.drives?.names().first
            else { throw error }
            buckets = [ListedBucket(name: own, created: "")]
        }
        // Inherited drives are already listed as buckets.
        let places = try await (client.drives?.sharedItems() ?? []).filter { place in
            !buckets.contains { $0.name == place.path }
        }
        return self.show(buckets) && self.show(places)
    }

    private func show(_ buckets: [ListedBucket]) -> Bool {
        let lines = buckets.map { bucket in
            self.isJSON
                ? JSONLine.object(["bucket": bucket.name, "created": bucket.created])
                : ListTime.text(bucket.created).leftAligned(in: ListTime.columns)
                    + "  \(TransferText.printable(bucket.name))\n"
        }
        return Terminal.write(lines.joined(), to: .output)
    }

    /// Prints the path first, in the form that other commands accept.
    private func show(_ places: [SharedItem]) -> Bool {
        let lines = places.map { place in
            guard !self.isJSON else {
                return JSONLine.object([
                    "path": place.path, "name": place.name, "role": place.role,
                    "sharedBy": place.sharedBy,
                ])
            }
            let owner = place.sharedBy.map { " by \($0)" } ?? ""
            let name = place.name == place.path ? "" : "  \(place.name)"
            return ListTime.text(place.shared).leftAligned(in: ListTime.columns)
                + TransferText.printable("  \(place.path)\(name)  (shared\(owner), \(place.role))")
                + "\n"
        }
        return Terminal.write(lines.joined(), to: .output)
    }

    /// Lists one operand.
    func show(
        _ path: RemotePath, typedAs text: String, hasHeading: Bool, _ client: FileClient
    ) async throws -> Bool {
        guard let drives = client.drives, path.home != .bucket else {
            var list = self
            list.isLong = true
            return try await list.showKeys(path, omitting: "", client)
        }
        let item = try await DriveOperand(path, typedAs: text, drives)
        let file = item.file
        guard file.isFolder else {
            let object = RemoteObject(file, key: item.path.key)
            let line = self.isJSON ? self.line(object, as: text) : self.line(file, as: text)
            return Terminal.write(line, to: .output)
        }
        if hasHeading, !self.isJSON { OutputLine.write("\(TransferText.printable(text)):") }
        guard !self.isJSON, !self.isRecursive else {
            let prefix = item.path.folderPrefix
            return try await self.showKeys(item.path.with(key: prefix), omitting: prefix, client)
        }
        let fields = "id,kind,name" + (self.isLong ? ",size,updated_at,modified_at,scan" : "")
        var cursor: String?
        repeat {
            let page = try await drives.children(
                ofFolder: file.id, after: cursor, fields: fields, about: text)
            cursor = page.next
            let lines = page.files.map { self.line($0, as: $0.name) }
            guard Terminal.write(lines.joined(), to: .output) else { return false }
        } while cursor != nil
        return true
    }

    /// Lists the keys that start with `path.key`. Except in JSON, they are shown without `prefix`.
    private func showKeys(
        _ path: RemotePath, omitting prefix: String, _ client: FileClient
    ) async throws -> Bool {
        var (isFirst, isWritten) = (true, true)
        try await client.store(of: path).list(path, isDeep: self.isRecursive) {
            (page) throws(FileClientError) in
            // A drive's folder is known to exist, but a prefix exists only through its keys.
            if prefix.isEmpty, !path.isBucket, isFirst, page.next == nil, page.objects.isEmpty,
                page.commonPrefixes.isEmpty
            {
                throw .noSuchObject(path)
            }
            isFirst = false
            let folders = page.commonPrefixes.map { (key: $0, line: self.line(folder: $0)) }
            let objects = page.objects.filter { $0.key != prefix }.map { object in
                let name = Substring(object.key.utf8.dropFirst(prefix.utf8.count))
                return (key: object.key, line: self.line(object, as: String(name)))
            }
            let entries = (folders + objects).sorted {
                $0.key.utf8.lexicographicallyPrecedes($1.key.utf8)
            }
            isWritten = Terminal.write(entries.map(\.line).joined(), to: .output)
            return isWritten
        }
        return isWritten
    }

    private func line(folder: String) -> String {
        self.isJSON
            ? JSONLine.object(["folder": folder]) : self.line(time: "", bytes: nil, name: folder)
    }

    private func line(_ object: RemoteObject, as name: String) -> String {
        let time = object.file.map(Self.time) ?? object.lastModified
        guard !self.isJSON else {
            return JSONLine.object([
                "key": object.key, "sizeBytes": object.sizeBytes,
                "lastModified": time, "etag": object.etag,
            ])
        }
        return self.line(time: time, bytes: object.sizeBytes, name: name)
    }

    /// Returns a line of text for a file or folder. A folder's size is that of its contents.
    func line(_ file: FileDocument, as name: String) -> String {
        let mark = self.isLong && file.isWithheld ? "  (blocked by virus scanning)" : ""
        return self.line(
            time: Self.time(of: file), bytes: file.sizeBytes,
            name: name + (file.isFolder ? "/" : mark))
    }

    /// Returns the time that `stat` shows: a file's own, and not that of its upload.
    private static func time(of file: FileDocument) -> String {
        (file.isFolder ? nil : file[.modifiedAt]) ?? file.updated
    }

    private func line(time: String, bytes: UInt64?, name: String) -> String {
        let end = TransferText.printable(name) + "\n"
        guard self.isLong else { return end }
        let size = bytes.map { self.isHuman ? TransferText.size($0) : "\($0)" } ?? "folder"
        return ListTime.text(time).leftAligned(in: ListTime.columns) + "  "
            + size.rightAligned(in: Self.sizeColumns) + "  " + end
    }

}
