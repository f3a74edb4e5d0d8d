import APIDocuments
import Primitives

/// Copies or moves whole files and folders in drives, to where cp(1) and mv(1) would put them. A
/// move within a drive copies no data, and keeps versions and shares.
package struct DriveCopy: Sendable {
    private let drives: DriveClient
    private let destination: RemotePath
    private let target: CopyTarget
    private let isMove: Bool
    private let isFiltered: Bool

    /// - Throws: `.notAFolder` if the destination can't take that many sources.
    package init(
        _ drives: DriveClient, to destination: RemotePath, sourceCount: Int, removing: Bool,
        isFiltered: Bool
    ) async throws(FileClientError) {
        let kind = try await drives.kind(of: destination)
        self.drives = drives
        self.destination = destination.withoutTrailingSlash
        self.target = try CopyTarget(destination.description, kind, sourceCount: sourceCount)
        self.isMove = removing
        self.isFiltered = isFiltered
    }

    /// Copies or moves one source.
    ///
    /// - Returns: `nil` if it is done, or a plan if it must be filtered or merged file by file.
    package func run(_ item: DriveOperand) async throws(FileClientError) -> CopyPlan? {
        let file = item.file
        var path = self.destination
        // A rename that only changes case finds the item itself at the destination.
        let changesCase =
            self.isMove && !self.isFiltered && path != item.path
            && FoldedName.of(path.description) == FoldedName.of(item.path.description)
        if !changesCase, try self.target.contains(item.name, isFolder: file.isFolder) {
            path = path.with(key: path.folderPrefix + file.name)
        }
        let present = changesCase ? nil : try await self.drives.file(at: path)
        guard present?.id != file.id else { throw .copyOntoItself(item.path) }
        let plan = CopyPlan(from: item.path, to: path)
        guard changesCase || !file.isFolder || !plan.isIntoItself else {
            throw .copyIntoItself(item.path, into: path)
        }
        let merges = file.isFolder && present?.isFolder == true
        if self.isFiltered || merges && (!self.isMove || item.name == nil) { return plan }
        if self.isMove {
            try await self.drives.move(file, to: path.description)
        } else {
            try await self.drives.copy(file, to: path.description)
        }
        return nil
    }
}
