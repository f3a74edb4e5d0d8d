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
    /// What the destination has.
    private var targets: DriveLookup
    /// The sources that `run` has left to `finish`: for a job, and for batches of changes.
    private var selection: [FileDocument] = []
    private var batch: [FileDocument] = []
    /// The sources that `finish` couldn't send together. Pass each to `transfer`.
    package private(set) var rest: [FileDocument] = []
    /// The keys of the names in those three lists.
    private var waitingNames: Set<[UInt8]> = []
    /// Whether `run` has transferred anything, which may have taken hours.
    package private(set) var hasTransferred = false
    /// The errors of earlier sources that `run` had to transfer before a later one.
    package private(set) var failures: [FileClientError] = []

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
        self.targets = try await DriveLookup(
            sourceCount, namesIn: destination.withoutTrailingSlash, drives)
    }

    /// Copies or moves one source, or leaves it to `finish` if it can go with others.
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
        let (name, isOneOfMany) = (
            FoldedName.of(file.name), self.sourceCount > 1 && path != self.destination
        )
        // As with cp(1), a later source of the same name meets the earlier one's copy.
        if isOneOfMany, self.waitingNames.contains(name) {
            self.hasTransferred = true
            do throws(FileClientError) { try await self.finish(name) } catch {
                if error.isFatal { throw error }
                self.failures.append(error)
            }
        }
        if self.hasTransferred { self.targets.forget() }
        let present = changesCase ? nil : try await self.targets.file(at: path)
        guard present?.id != file.id else { throw .copyOntoItself(item.path) }
        let plan = CopyPlan(from: item.path, to: path)
        guard changesCase || !file.isFolder || !plan.isIntoItself else {
            throw .copyIntoItself(item.path, into: path)
        }
        let merges = file.isFolder && present?.isFolder == true
        if self.isFiltered || merges && (!self.isMove || item.name == nil) { return plan }
        let drive = DrivePath(file.id).drive
        let isSameDrive = DrivePath(path.description).drive == drive
        let needsJob = !isSameDrive || file.isFolder && !self.isMove
        if isOneOfMany, needsJob, present == nil,
            self.selection.first.map({ DrivePath($0.id).drive == drive }) ?? true
        {
            self.selection.append(file)
        } else if isOneOfMany, isSameDrive, !file.isFolder {
            self.batch.append(file)
        } else {
            self.hasTransferred = true
            try await self.transfer(file, to: path)
            return nil
        }
        self.waitingNames.insert(name)
        return nil
    }

    /// Copies or moves the waiting sources, with as few requests and jobs as possible. Even if it
    /// throws, it may have added to `rest`.
    package mutating func finish() async throws(FileClientError) {
        let (batch, selection) = (self.batch, self.selection)
        (self.batch, self.selection) = ([], [])
        defer { self.waitingNames = Set(self.rest.map { FoldedName.of($0.name) }) }
        guard batch.count > 1 || selection.count > 1, let folder = try await self.folder() else {
            self.rest += batch + selection
            return
        }
        self.rest += try await self.drives.transfer(
            batch, withinDriveTo: folder, isMove: self.isMove)
        var left = selection[...]
        while selection.count > 1, !left.isEmpty {
            let files = Array(left.prefix(Requests.Selection.maxCount))
            guard try await self.drives.transfer(files, into: folder, isMove: self.isMove) else {
                break
            }
            left = left.dropFirst(files.count)
        }
        self.rest += left
    }

    /// Does the same, and makes sure that the source with this name is no longer waiting.
    private mutating func finish(_ name: [UInt8]) async throws(FileClientError) {
        try await self.finish()
        guard let index = self.rest.firstIndex(where: { FoldedName.of($0.name) == name }) else {
            return
        }
        self.waitingNames.remove(name)
        let file = self.rest.remove(at: index)
        try await self.transfer(file)
    }

    /// Returns the destination, and creates it if it is missing. Returns `nil` if that is refused.
    private func folder() async throws(FileClientError) -> FileDocument? {
        if let folder = try await self.drives.file(at: self.destination) { return folder }
        do throws(FileClientError) {
            try await self.drives.createFolder(self.destination.description)
        } catch .refused { return nil }
        return try await self.drives.file(at: self.destination)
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
