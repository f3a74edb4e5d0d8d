import APIDocuments
import IORuntime
import Primitives

/// Downloads the pages of a listing into a directory, one page after the other.
///
/// Other users choose what is listed, and may try to make us write outside the directory: first
/// comes a symbolic link `a` to `~/.ssh`, and then a file `a/authorized_keys`. The link may be left
/// from an earlier run, or be named `A` on a disk that ignores case. So names prove nothing, and we
/// ask the disk instead:
///
/// - Every write first checks that each folder on its path is a real one; see `createFolders`.
/// - A file replaces a link by a rename, and is never compared with what the link points to.
/// - A page's links are created after its files, so none appears between a check and a write.
struct FolderDownload {
    let client: FileClient
    let source: RemotePath
    let directory: String
    let transfer: Transfer
    /// The listed owner-only folders into which nothing has been downloaded yet.
    var privateFolders: Set<[UInt8]> = []

    /// Downloads one page.
    ///
    /// - Parameters:
    ///   - objects: The selected files and empty folders.
    ///   - folders: All of the page's other folders.
    mutating func take(_ objects: [RemoteObject], folders: [RemoteObject]) async {
        let (transfer, filter) = (self.transfer, self.transfer.options.filter)
        for folder in folders + objects {
            guard folder.file?.isFolder == true, folder.file?.isOwnerOnly == true else { continue }
            let name = CopyPlan.filteredName(of: folder.key, below: self.source)
            if !name.isEmpty { self.privateFolders.insert(Array(name.utf8.dropLast())) }
        }
        // As in sync, a folder arrives even if all of its files are ignored.
        for folder in folders {
            let name = CopyPlan.filteredName(of: folder.key, below: self.source)
            guard filter.wants(name), !filter.ignores(name) else { continue }
            do { _ = try await self.place(folder) } catch {
                // Each file in the folder fails for the same reason, and reports it.
            }
        }
        var files: [WantedFile] = []
        for object in objects where transfer.stop.error == nil {
            do throws(FileClientError) {
                if let file = try await self.place(object) {
                    files.append(file)
                } else {
                    transfer.progress.excluded(bytes: object.sizeBytes)
                    transfer.progress.update { $0.foldersDone += 1 }
                }
            } catch { transfer.failed(error, sizeBytes: object.sizeBytes) }
        }
        let store = self.client.store(of: self.source)
        let regular = await self.examine(files.filter { !$0.isLink })
        let rest = await store.downloadInBatches(regular, transfer)
        await self.client.inParallel(rest, until: transfer.stop) { file in
            await transfer.attempt(sizeBytes: file.object.sizeBytes) {
                () async throws(FileClientError) in
                try await store.download(file, transfer)
            }
        }
        await DriveStore(client: self.client).downloadLinks(files.filter(\.isLink), transfer)
    }

    /// Creates the owner-only folders above an object, so that it is never readable by others.
    /// Returns the file to download, or creates the object and returns `nil` if it is a folder.
    private mutating func place(
        _ object: RemoteObject
    ) async throws(FileClientError) -> WantedFile? {
        let remote = self.source.with(key: object.key)
        let place: DownloadName.Place
        do {
            place = try DownloadName.place(of: object.key, askedFor: self.source)
        } catch { throw .invalidDownloadPath(subject: remote.description, error) }
        switch place {
        case .file(let name):
            try await self.createPrivateFolders(above: name)
            return WantedFile(object: object, remote: remote, name: name, directory: self.directory)
        case .folder(let name):
            try await self.createPrivateFolders(above: name + "/")
            try await self.createFolder(name, isOwnerOnly: false)
            return nil
        }
    }

    private mutating func createPrivateFolders(above name: String) async throws(FileClientError) {
        for folder in PartialDownload.folders(of: name)
        where self.privateFolders.contains(Array(folder.utf8)) {
            try await self.createFolder(folder, isOwnerOnly: true)
            self.privateFolders.remove(Array(folder.utf8))
        }
    }

    /// Creates a folder unless it exists. One that is owner-only already stays so.
    ///
    /// - Parameter name: The path below `directory`, or an empty one for the directory itself.
    func createFolder(_ name: String, isOwnerOnly: Bool) async throws(FileClientError) {
        let (environment, path) = (self.client.environment, "\(self.directory)/\(name)")
        let folders = name.isEmpty ? [] : PartialDownload.folders(of: name + "/")
        try await PartialDownload.createFolders(folders, in: self.directory, environment)
        guard isOwnerOnly else { return }
        do {
            try await environment.onDisk { () throws(FileError) in
                let folder = try environment.openFolder(path)
                if try folder.status([])?.isOwnerOnly != true { try folder.makePrivate([]) }
            }
        } catch {
            // The disk has no permissions, or the folder belongs to another user.
            self.transfer.report(.notPrivate(path: path))
        }
    }

    /// Sets `hasLocalFile` of each file, in one trip to the disk threads.
    ///
    /// It also gives existing files the drive's flags. That is all that an unchanged file needs,
    /// and a download takes its permissions from the file that it replaces.
    func examine(_ files: [WantedFile]) async -> [WantedFile] {
        let (environment, report) = (self.client.environment, self.transfer.report)
        return await environment.blocking(.disk) {
            files.map { wanted in
                var file = wanted
                do {
                    guard try file.localKind(environment.files) == .file else { return file }
                    file.hasLocalFile = true
                    try Self.setFlags(of: file, environment, report)
                } catch {
                    // Some disks have no permissions. The download reports any other problem.
                }
                return file
            }
        }
    }

    /// Changes a file's mode where it contradicts the drive. An owner-only file stays so.
    private static func setFlags(
        of file: WantedFile, _ environment: any Environment, _ report: (TransferEvent) -> Void
    ) throws(FileError) {
        guard let new = file.object.file?.flags,
            let old = try environment.files.status(file.path).map({ FileFlags($0) }), old != new
        else { return }
        let (tree, name) = (try environment.openFolder(file.directory), Array(file.name.utf8))
        if new.isOwnerOnly, !old.isOwnerOnly {
            do { try tree.setOwnerOnly(name, true) } catch { report(.notPrivate(path: file.path)) }
        }
        if new.isExecutable != old.isExecutable { try tree.setExecutable(name, new.isExecutable) }
    }
}
