import Formats
import HTTPSyntax
import Primitives

/// Lists the files below a path of a drive as S3 lists keys, for drives that S3 does not reach.
///
/// The keys are not in order. A page reads folders, or parts of them.
package struct DriveListing {
    private let drives: DriveClient
    private let path: RemotePath
    private let foldersAtOnce: Int

    /// - Parameter foldersAtOnce: how many a page reads. With one, everything in a folder comes together.
    init(_ drives: DriveClient, _ path: RemotePath, foldersAtOnce: Int) {
        self.foldersAtOnce = foldersAtOnce
        self.drives = drives
        self.path = path
    }

    /// A folder that is not listed, or not to its end.
    package struct Folder: Equatable {
        let id: String
        /// What its keys begin with.
        let prefix: String
        /// Nil: from the beginning.
        let cursor: String?

        package init(id: String, prefix: String, cursor: String?) {
            self.id = id
            self.prefix = prefix
            self.cursor = cursor
        }
    }

    /// - Parameters:
    ///   - isDeep: whether to list also what is in the folders. Otherwise they are common prefixes.
    ///   - token: `next` of the previous page.
    func page(isDeep: Bool, after token: String?) async throws(FileClientError) -> ListingPage {
        var folders: [Folder]
        if let token {
            guard let known = Self.folders(in: token) else {
                throw .malformedAnswer(subject: self.path.description)
            }
            folders = known
        } else {
            guard let first = try await self.first() else { return ListingPage() }
            folders = [first]
        }
        let wanted = Array(folders.suffix(self.foldersAtOnce))
        folders.removeLast(wanted.count)
        var page = ListingPage()
        for (folder, children) in zip(wanted, await self.children(of: wanted)) {
            folders += self.add(try children.get(), of: folder, to: &page, isDeep: isDeep)
        }
        page.next = folders.isEmpty ? nil : Self.token(of: folders)
        return page
    }

    private typealias Children = (files: [DriveFile], next: String?)

    private func children(of folders: [Folder]) async -> [Result<Children, FileClientError>] {
        let (drives, subject) = (self.drives, self.path.description)
        return await withTaskGroup(of: (Int, Result<Children, FileClientError>).self) { group in
            for (place, folder) in folders.enumerated() {
                group.addTask {
                    do throws(FileClientError) {
                        let children = try await drives.children(
                            ofFolder: folder.id, after: folder.cursor, about: subject)
                        return (place, .success(children))
                    } catch { return (place, .failure(error)) }
                }
            }
            return await group.reduce(into: []) { $0.append($1) }.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    /// Returns what remains to be listed of the folder. The last comes next.
    private func add(
        _ children: Children, of folder: Folder, to page: inout ListingPage, isDeep: Bool
    ) -> [Folder] {
        let files = children.files
        // An empty folder is a key with a slash at its end.
        if files.isEmpty, folder.cursor == nil, !folder.prefix.isEmpty, isDeep {
            page.objects.append(Self.object(folder.prefix))
        }
        var inner: [Folder] = []
        for file in files {
            let key = folder.prefix + file.name + (file.isFolder ? "/" : "")
            guard key.utf8.starts(with: self.path.key.utf8) else { continue }
            if !file.isFolder {
                page.objects.append(Self.object(key, file))
            } else if !isDeep {
                page.commonPrefixes.append(key)
            } else if file.isEmptyFolder {
                page.objects.append(Self.object(key, file))
            } else {
                inner.append(Folder(id: file.id, prefix: key, cursor: nil))
            }
        }
        let rest = children.next.map { [Folder(id: folder.id, prefix: folder.prefix, cursor: $0)] }
        return (rest ?? []) + inner.reversed()
    }

    private static func object(_ key: String, _ file: DriveFile? = nil) -> ListedObject {
        var object = ListedObject(
            key: key, sizeBytes: file?.isFolder == false ? file?.sizeBytes ?? 0 : 0,
            lastModified: file?.updated ?? "", etag: "")
        object.contentHash = file?.contentHash
        object.modified = file?.modified
        return object
    }

    /// The folder in which the keys with the wanted prefix are; nil if there is none.
    private func first() async throws(FileClientError) -> Folder? {
        let names = self.path.key.utf8.split(
            separator: .slash, omittingEmptySubsequences: false
        ).dropLast()
        let prefix = names.map { String(Substring($0)) + "/" }.joined()
        guard let folder = try await self.drives.file(at: self.path.with(key: prefix)),
            folder.isFolder
        else { return nil }
        return Folder(id: folder.id, prefix: prefix, cursor: nil)
    }

    // MARK: - Tokens

    package static func token(of folders: [Folder]) -> String {
        let value = JSONValue.array(
            folders.map { .array([.text($0.id), .text($0.prefix), .text($0.cursor ?? "")]) })
        return String(decoding: value.bytes, as: UTF8.self)
    }

    package static func folders(in token: String) -> [Folder]? {
        guard case .array(let values)? = JSONValue(Array(token.utf8)) else { return nil }
        let folders = values.compactMap { value -> Folder? in
            guard case .array(let words) = value, words.count == 3, let id = words[0].text,
                let prefix = words[1].text, let cursor = words[2].text
            else { return nil }
            return Folder(id: id, prefix: prefix, cursor: cursor.isEmpty ? nil : cursor)
        }
        return folders.count == values.count ? folders : nil
    }
}

extension DriveClient {
    /// One page of the files and folders in a folder, and where the next begins.
    func children(
        ofFolder id: String, after cursor: String?, about subject: String
    ) async throws(FileClientError) -> (files: [DriveFile], next: String?) {
        let place = cursor.map { [("cursor", $0)] } ?? []
        let headers = "id,path,kind,name,size,files,folders,updated_at,modified_at,content_hash"
        let answer = try await self.ask(
            .get, ["files", id, "children"],
            query: [("limit", "\(TransferBounds.pageKeys)"), ("fields", headers)] + place,
            about: subject)
        guard let page = JSONValue(answer.body), case .array(let values)? = page["files"],
            case let files = values.compactMap(DriveFile.init), files.count == values.count
        else { throw .malformedAnswer(subject: subject) }
        return (files, page["next_cursor"]?.text)
    }

    /// The file or folder with a path; nil if there is none.
    func file(at path: RemotePath) async throws(FileClientError) -> DriveFile? {
        do throws(FileClientError) {
            return try await self.find(path.description)
        } catch .refused(let refusal, _) where refusal.isMissingFile { return nil }
    }
}

extension EdgeRefusal {
    /// Whether the drive has nothing with this path, or a file where the path needs a folder.
    var isMissingFile: Bool { ["no-such-file", "wrong-kind"].contains(self.code) }
}
