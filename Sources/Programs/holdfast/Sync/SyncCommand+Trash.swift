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
        var lines: [Line] = []
        for folder in isID ? folders : try await self.selectedFolders() {
            let found = try await self.withTrash(of: folder) { trash in
                var (lines, restored) = ([Line](), Set<String>())
                for item in trash.oldestFirst.reversed() {
                    var full = "\(folder.path)/\(item.record.path)"
                    guard item.id == word || SyncedFolder.isPath(full, within: path) else {
                        continue
                    }
                    if action == .empty { try trash.remove(item.id) }
                    if action == .restore {
                        guard restored.insert(full).inserted else { continue }
                        full = "\(folder.path)/\(try trash.restore(item))"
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

    private func withTrash(
        of folder: SyncedFolder,
        _ work: @escaping @Sendable (LocalTrash) throws -> [Line]
    ) async throws -> [Line] {
        let environment = self.registry.environment
        return try await self.registry.withFiles { files in
            // The trash of a disk that isn't mounted must not look empty.
            _ = try files.list(folder.statePath)
            let tree = try environment.openFolder(folder.path)
            defer { tree.close() }
            return try work(LocalTrash(tree, environment))
        }
    }
}
