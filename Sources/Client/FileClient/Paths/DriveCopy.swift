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
    private let sourceCount: Int
    /// The sources that `run` has left to `finish`, and the keys of their names.
    private var selection: [FileDocument] = []
    private var selectedNames: Set<[UInt8]> = []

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
        self.sourceCount = sourceCount
    }

    /// Copies or moves one source. If it would take a job of its own, it joins the selection.
    ///
    /// - Returns: A plan if it must be filtered or merged file by file, and otherwise `nil`.
    package mutating func run(_ item: DriveOperand) async throws(FileClientError) -> CopyPlan? {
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
        let drive = DrivePath(file.id).drive
        let needsJob = DrivePath(path.description).drive != drive || file.isFolder && !self.isMove
        if needsJob, self.sourceCount > 1, present == nil, path != self.destination,
            self.selection.first.map({ DrivePath($0.id).drive == drive }) ?? true
        {
            // As with cp(1), a later source of the same name meets the earlier one's copy.
            guard self.selectedNames.insert(FoldedName.of(file.name)).inserted else {
                for file in try await self.finish() { try await self.transfer(file) }
                return try await self.run(item)
            }
            self.selection.append(file)
        } else {
            try await self.transfer(file, to: path)
        }
        return nil
    }

    /// Copies or moves the selection, with as few jobs as possible.
    ///
    /// - Returns: The sources for which the server has started no job. Pass each to `transfer`.
    package mutating func finish() async throws(FileClientError) -> [FileDocument] {
        var rest = self.selection[...]
        (self.selection, self.selectedNames) = ([], [])
        guard rest.count > 1, let folder = try await self.drives.file(at: self.destination) else {
            return Array(rest)
        }
        while !rest.isEmpty {
            let files = Array(rest.prefix(Requests.Selection.maxCount))
            guard try await self.drives.transfer(files, into: folder, isMove: self.isMove) else {
                break
            }
            rest = rest.dropFirst(files.count)
        }
        return Array(rest)
    }

    /// Copies or moves one source by itself, by default into the destination.
    package func transfer(
        _ file: FileDocument, to path: RemotePath? = nil
    ) async throws(FileClientError) {
        let path = path ?? self.destination.with(key: self.destination.folderPrefix + file.name)
        if self.isMove {
            try await self.drives.move(file, to: path.description)
        } else {
            try await self.drives.copy(file, to: path.description)
        }
    }
}
