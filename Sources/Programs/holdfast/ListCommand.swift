import FileClient
import IORuntime
import Primitives
import Settings

enum ListCommand {
    static let subcommand = Subcommand(
        name: "ls", summary: "list buckets or objects",
        help: """
            Usage: holdfast ls [BUCKET[/PREFIX]]

            Without BUCKET, list buckets and, after holdfast login, drives and what is
            shared with you. With BUCKET, list the objects whose keys start with PREFIX:
            time (UTC), size in bytes and key. Keys that contain a further / are grouped
            into folders.

              --recursive        list all objects instead of grouping them into folders
              --human            print human-readable sizes, such as 1.2 MB
              --json             print one JSON object per line; see holdfast help json
            \(ClientCommand.optionsHelp)

            """,
        parser: ClientCommand.parser(
            flags: ["recursive", "human", "json"], operands: 0...1,
            operandName: "BUCKET[/PREFIX]"),
        run: { options, environment async throws(CommandError) in
            let client = try await ClientCommand.client(options, environment)
            let path = try await ClientCommand.paths(options.operands, client).first
            let list = ObjectList(isJSON: options.flag("json"), isHuman: options.flag("human"))
            do throws(FileClientError) {
                let isWritten: Bool
                if let path {
                    isWritten = try await list.show(
                        path, client, delimiter: options.flag("recursive") ? nil : "/")
                } else {
                    let buckets = try await client.objects.buckets()
                    // Inherited drives are already listed as buckets.
                    let places = try await (client.drives?.sharedItems() ?? []).filter { place in
                        !buckets.contains { $0.name == place.path }
                    }
                    isWritten = list.show(buckets) && list.show(places)
                }
                return isWritten ? ExitStatus.success : ExitStatus.failure
            } catch {
                throw CommandError.transfer(error)
            }
        })
}

/// Formats `2026-01-31T12:00:00.000Z` as `2026-01-31 12:00:00`.
enum ListTime {
    static let columns = 19

    static func text(_ time: String) -> String {
        let shown = time.prefix(Self.columns).map { $0 == "T" ? " " : $0 }
        return TransferText.printable(String(shown))
    }
}

/// Writes listings to standard output. Each method returns false if the output is closed.
private struct ObjectList {
    let isJSON: Bool
    let isHuman: Bool

    private static let sizeColumns = 14

    private struct Folder: Encodable {
        let folder: String
    }

    private struct Object: Encodable {
        let key: String
        let sizeBytes: UInt64
        let lastModified: String
        let etag: String
    }

    func show(_ buckets: [ListedBucket]) -> Bool {
        let lines = buckets.map { bucket in
            self.isJSON
                ? JSONLine.text(JSONLine.Bucket(bucket: bucket.name, created: bucket.created))
                : "\(ListTime.text(bucket.created))  \(TransferText.printable(bucket.name))\n"
        }
        return Terminal.write(lines.joined(), to: .output)
    }

    private struct Place: Encodable {
        let path: String
        let name: String
        let role: String
        let sharedBy: String?
    }

    /// Prints the path first, in the form that other commands accept.
    func show(_ places: [SharedItem]) -> Bool {
        let lines = places.map { place in
            guard !self.isJSON else {
                return JSONLine.text(
                    Place(
                        path: place.path, name: place.name, role: place.role,
                        sharedBy: place.sharedBy))
            }
            let owner = place.sharedBy.map { " by \($0)" } ?? ""
            let name = place.name == place.path ? "" : "  \(place.name)"
            return Self.padded(ListTime.text(place.shared), to: ListTime.columns, atStart: false)
                + TransferText.printable("  \(place.path)\(name)  (shared\(owner), \(place.role))")
                + "\n"
        }
        return Terminal.write(lines.joined(), to: .output)
    }

    func show(
        _ path: RemotePath, _ client: FileClient, delimiter: String?
    ) async throws(FileClientError) -> Bool {
        var token: String?
        repeat {
            let page = try await client.objects.list(path, delimiter: delimiter, after: token)
            token = page.next
            let folders = page.commonPrefixes.map { (key: $0, line: self.line(folder: $0)) }
            let objects = page.objects.map { (key: $0.key, line: self.line($0)) }
            let entries = (folders + objects).sorted {
                $0.key.utf8.lexicographicallyPrecedes($1.key.utf8)
            }
            guard Terminal.write(entries.map(\.line).joined(), to: .output) else { return false }
        } while token != nil
        return true
    }

    private func line(folder: String) -> String {
        self.isJSON
            ? JSONLine.text(Folder(folder: folder))
            : Self.line(date: "", size: "folder", key: folder)
    }

    private func line(_ object: RemoteObject) -> String {
        guard !self.isJSON else {
            return JSONLine.text(
                Object(
                    key: object.key, sizeBytes: object.sizeBytes,
                    lastModified: object.lastModified, etag: object.etag))
        }
        let size = self.isHuman ? TransferText.size(object.sizeBytes) : "\(object.sizeBytes)"
        return Self.line(date: ListTime.text(object.lastModified), size: size, key: object.key)
    }

    private static func line(date: String, size: String, key: String) -> String {
        Self.padded(date, to: ListTime.columns, atStart: false) + "  "
            + Self.padded(size, to: Self.sizeColumns, atStart: true)
            + "  \(TransferText.printable(key))\n"
    }

    private static func padded(_ text: String, to columns: Int, atStart: Bool) -> String {
        let blanks = String(repeating: " ", count: max(0, columns - text.count))
        return atStart ? blanks + text : text + blanks
    }
}
