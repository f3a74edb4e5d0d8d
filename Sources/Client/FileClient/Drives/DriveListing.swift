import Formats
import HTTPSyntax
import Primitives

/// Lists a drive like an S3 bucket, for drives that are not reachable over S3.
///
/// Keys are not sorted. Each page covers one or more folders, or parts of them.
package struct DriveListing {
    private let drives: DriveClient
    private let path: RemotePath
    private let foldersAtOnce: Int

    /// - Parameter foldersAtOnce: The number of folders to read per page. With 1, the contents of
    ///   each folder are listed contiguously.
    init(_ drives: DriveClient, _ path: RemotePath, foldersAtOnce: Int) {
        self.foldersAtOnce = foldersAtOnce
        self.drives = drives
        self.path = path
    }

    /// A folder that has not been listed completely.
    package struct Folder: Equatable {
        let id: String
        /// The prefix of its keys.
        let prefix: String
        /// Where to continue, or `nil` to start at the beginning.
        let cursor: String?

        package init(id: String, prefix: String, cursor: String?) {
            self.id = id
            self.prefix = prefix
            self.cursor = cursor
        }
    }

    /// Returns the next page.
    ///
    /// - Parameters:
    ///   - isDeep: Whether to list recursively. Otherwise folders become common prefixes.
    ///   - token: The previous page's `next`, or `nil` for the first page.
    func page(isDeep: Bool, after token: String?) async throws(FileClientError) -> ListingPage {
        var folders: [Folder]
        if let token {
            guard let known = Self.folders(in: token) else {
                throw .malformedResponse(subject: self.path.description)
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

    /// Adds a folder's children to the page. Returns the folders left to list, the next one last.
    private func add(
        _ children: Children, of folder: Folder, to page: inout ListingPage, isDeep: Bool
    ) -> [Folder] {
        let files = children.files
        // An empty folder is listed as a key with a trailing slash.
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

    private static func object(_ key: String, _ file: DriveFile? = nil) -> RemoteObject {
        var object = RemoteObject(
            key: key, sizeBytes: file?.isFolder == false ? file?.sizeBytes ?? 0 : 0,
            lastModified: file?.updated ?? "", etag: "")
        object.contentHash = file?.contentHash
        object.modified = file?.modified
        return object
    }

    /// Returns the folder that contains the keys with the requested prefix, if it exists.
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
    /// Returns one page of a folder's children and the cursor for the next page.
    package func children(
        ofFolder id: String, after cursor: String?, about subject: String
    ) async throws(FileClientError) -> (files: [DriveFile], next: String?) {
        let place = cursor.map { [("cursor", $0)] } ?? []
        let fields = "id,path,kind,name,size,files,folders,updated_at,modified_at,content_hash"
        let response = try await self.send(
            .get, ["files", id, "children"],
            query: [("limit", "\(TransferLimits.pageKeys)"), ("fields", fields)] + place,
            about: subject)
        guard let page = JSONValue(response.body), case .array(let values)? = page["files"],
            case let files = values.compactMap(DriveFile.init), files.count == values.count
        else { throw .malformedResponse(subject: subject) }
        let next = page["next_cursor"]?.text
        // An empty cursor would start the listing over.
        guard next == nil || (next != cursor && next != "") else {
            throw .malformedResponse(subject: subject)
        }
        return (files, next)
    }

    /// Returns the file or folder at a path, or `nil` if there is none.
    package func file(at path: RemotePath) async throws(FileClientError) -> DriveFile? {
        do throws(FileClientError) {
            return try await self.find(path.description)
        } catch .refused(let refusal, _) where refusal.isMissingFile { return nil }
    }
}

extension EdgeRefusal {
    /// Whether the path doesn't exist, or has a file where it needs a folder.
    var isMissingFile: Bool { ["no-such-file", "wrong-kind"].contains(self.code) }
}
