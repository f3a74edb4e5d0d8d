import FileClient
import Formats
import IORuntime
import Primitives
import Settings
import SyncAgent

// `holdfast sync trash`, which needs neither the agent nor a connection.
extension SyncCommand {
    enum TrashAction { case list, restore, empty }

    private struct Line: Encodable {
        let deleted: String
        let sizeBytes: UInt64
        let id: String
        let path: String
    }

    /// Lists, restores or deletes the files that the operand selects: by ID, or by path.
    func runTrash(_ action: TrashAction) async throws {
        if action == .empty { try TrashCommand.confirm("the local trash", self.options) }
        let (word, folders) = (self.operands.first, try await self.registry.folders())
        guard !folders.isEmpty else { throw CommandError.usage(Self.noFolders) }
        let path = await self.registry.resolve(word ?? "/")
        let isID = word?.utf8.count == 16 && word.flatMap { Hex.decode($0) } != nil
        var (lines, target) = ([Line](), self.options.value("to"))
        if let given = target { target = await self.registry.resolve(given) }
        for folder in isID ? folders : try await self.selectedFolders() {
            let found = try await self.withTrashes(of: folder) { [target] trash, root in
                var (lines, restored) = ([Line](), Set<String>())
                for item in trash.oldestFirst.reversed() {
                    var full = "\(root)/\(item.record.path)"
                    guard item.id == word || SyncedFolder.isPath(full, within: path) else {
                        continue
                    }
                    if action == .empty { try trash.remove(item.id) }
                    if action == .restore {
                        // The trash may have several files from one path. Restore only the newest.
                        guard restored.insert(full).inserted else { continue }
                        full = try Self.restore(item, from: trash, in: root, to: target, folders)
                        OutputLine.write("restored \(TransferText.printable(full))")
                    }
                    let time = ISOTime.text(Timestamp(milliseconds: item.record.dateMilliseconds))
                    lines.append(
                        Line(deleted: time, sizeBytes: item.sizeBytes, id: item.id, path: full))
                }
                return lines
            }
            lines += found
            if action != .list, !found.isEmpty {
                _ = try await SyncControl(folder, self.registry).send(.verify)
            }
        }
        if lines.isEmpty {
            if let word, action == .restore || !folders.contains(where: { $0.path == path }) {
                throw CommandError(
                    "\(word): not in the local trash; see 'holdfast sync trash'",
                    status: ExitStatus.notFound)
            }
            ErrorLine.note("the local trash is empty")
        }
        guard action == .list else { return }
        let status = ListedRows.write(lines, self.options, json: \.self) {
            [ListTime.text($0.deleted), "\($0.sizeBytes)", $0.id, $0.path]
        }
        try ExitStatus.check(status)
    }

    /// Undoes the mass change that the operand names.
    func undo() async throws {
        let id = self.operands[0]
        for folder in try await self.registry.folders()
        where try await self.registry.withFiles({ try $0.status(folder.statePath) }) != nil {
            let missing = try await self.withTrashes(of: folder) { trash, root in
                try trash.massChanges.filter { $0.id == id }.map { change in
                    let paths = try trash.undo(change).map { "\(root)/\($0)" }
                    for path in paths {
                        OutputLine.write("restored \(TransferText.printable(path))")
                    }
                    return change.files - paths.count
                }
            }
            guard let count = missing.first else { continue }
            _ = try await SyncControl(folder, self.registry).send(.verify)
            guard count > 0 else { return }
            throw CommandError(
                "the local trash lacks \(count) of the files; restore them with holdfast rewind",
                status: ExitStatus.partialFailure)
        }
        throw CommandError(
            "\(id): no such mass change; see 'holdfast sync status'", status: ExitStatus.notFound)
    }

    /// Returns the absolute path of the restored file.
    private static func restore(
        _ item: LocalTrash.Item, from trash: LocalTrash, in root: String, to target: String?,
        _ folders: [SyncedFolder]
    ) throws -> String {
        let path = "\(target ?? root)/\(item.record.path)"
        // Inside a synced folder, a revoked share's file could be uploaded to another drive.
        guard !item.record.isRevoked || !folders.contains(where: { $0.contains(path) }) else {
            throw CommandError.usage(
                "\(TransferText.printable(item.record.path)) is from a revoked share; "
                    + "restore it with --to and a folder that isn't synced")
        }
        return try target == nil
            ? "\(root)/\(trash.restore(item))" : trash.restore(item, from: root, to: path)
    }

    /// Runs `work` for the trash of a folder and of each share in it, with the path of its root.
    private func withTrashes<Value: Sendable>(
        of folder: SyncedFolder,
        _ work: @escaping @Sendable (LocalTrash, String) throws -> [Value]
    ) async throws -> [Value] {
        let environment = self.registry.environment
        let shares = try await self.withTree(at: folder.path) { tree in
            // The trash of a disk that isn't mounted must not look empty.
            _ = try environment.files.list(folder.statePath)
            return try ShareFolders(tree).names()
        }
        var values: [Value] = []
        for root in [folder.path] + shares.map({ "\(folder.path)/\($0)" }) {
            values += try await self.withTree(at: root) {
                try work(LocalTrash($0, environment), root)
            }
        }
        return values
    }

    func withTree<Value: Sendable>(
        at path: String, _ work: @escaping @Sendable (any FolderTree) throws -> Value
    ) async throws -> Value {
        try await self.registry.withFiles { [environment = self.registry.environment] _ in
            let tree = try environment.openFolder(path)
            defer { tree.close() }
            return try work(tree)
        }
    }
}
