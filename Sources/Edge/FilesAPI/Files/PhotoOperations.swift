import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// A user's timeline of photos and videos, and the folders that it covers.
enum PhotoOperations {
    static func list(_ request: FilesRequest) async throws -> SearchDocument {
        let page = try await self.search(request).page(deadline: request.deadline)
        // Each drive has left out its own copies, but doesn't know those in other drives.
        var seen: Set<[UInt8]> = []
        let results = page.results.filter { result in
            result.located.item.file?.details.contentHash.map { seen.insert($0).inserted } ?? true
        }
        return SearchOperations.document(with: results.map(self.describe), of: page)
    }

    static func countByMonth(_ request: FilesRequest) async throws -> PhotoMonthsDocument {
        var search = try await self.search(request)
        search.limit = 1
        let page = try await search.page(deadline: request.deadline)
        // The counts cover all matches, whatever the page's limit. January 2015 is 201501.
        let months = page.months.sorted { $0.key > $1.key }.map { month, count in
            PhotoMonthsDocument.Month(
                month: "\(month / 100)-\(String(month).suffix(2))", count: Int(count))
        }
        return PhotoMonthsDocument(
            months: months, unavailable: page.unavailable.sorted().map(\.text),
            indexing: page.indexing.sorted().map(\.text))
    }

    /// Counts the photos whose location a link to a file or folder would reveal.
    static func countLocations(_ request: FilesRequest) async throws -> PhotoLocationsDocument {
        let file = try request.file
        let item = try await request.findPresent(file).item
        var document = PhotoLocationsDocument(withLocation: 0, complete: true)
        if item.isFolder || item.format.type.isPhoto {
            var search = DriveSearch(
                SearchOptions(order: .taken), for: try request.subject, request.drives)
            search.limit = 1
            let page = try await search.page(
                below: DriveItem(item.number, in: file.drive), deadline: request.deadline)
            document = PhotoLocationsDocument(
                withLocation: Int(clamping: page.withLocation),
                complete: page.undecoded == 0 && page.unavailable.isEmpty)
        }
        return document
    }

    /// Lists the chosen folders that the user can still open. It fails if a drive is unavailable,
    /// since a client would save the incomplete list.
    static func listFolders(_ request: FilesRequest) async throws -> PhotoFoldersDocument {
        let user = try request.userDrives
        let chosen = try await UserFavorites(user).photoFolders()
        let items = chosen.included + chosen.excluded
        var folders: [FileDocument] = []
        for (item, result) in zip(items, await user.find(items)) {
            if case .failure(is DriveRefusal) = result { continue }
            let located = try result.get()
            var folder = FileDocument.make(located, in: item.drive)
            folder.add(.included, .bool(!chosen.excluded.contains(item)))
            if located.isPresent { folders.append(folder) }
        }
        return PhotoFoldersDocument(folders: folders)
    }

    /// Stores the choice. Access is checked whenever it is used.
    static func setFolders(_ request: FilesRequest, _ body: Requests.PhotoFolders) async throws {
        let folders = try PhotoFolders(
            included: (body.included ?? []).map {
                try FileReference(id: $0, field: "included").start
            },
            excluded: (body.excluded ?? []).map {
                try FileReference(id: $0, field: "excluded").start
            })
        try await UserFavorites(try request.userDrives).set(folders)
    }

    /// Lists the copies in the user's own drive that are tied to their originals.
    static func listCopies(_ request: FilesRequest) async throws -> SharedCopiesDocument {
        let subject = try request.subject
        let drive = subject.user.drive
        let page = try await RequestedPage<SharedCopy, KeySuffix>(request) { after, limit in
            try await request.query(
                SharedCopiesQuery(in: drive, for: subject, limit: limit, after: after))
        }
        let copies = page.items.map {
            SharedCopiesDocument.Copy(
                id: FileDocument.id($0.copy, in: drive), original: $0.original.fileID)
        }
        return SharedCopiesDocument(copies: copies, nextCursor: page.nextCursor)
    }

    /// Ties a copy to its original. If that is in the trash already, the copy follows it.
    static func recordCopy(_ request: FilesRequest, _ body: Requests.SharedCopy) async throws {
        let copy = try request.file
        let original = try FileReference(id: body.original, field: "original")
        _ = try await request.find(original)
        try await request.drive(copy.drive).recordCopy(copy.path, of: original.start)
    }

    private static func search(_ request: FilesRequest) async throws -> DriveSearch {
        let offset = try request.number("utc_offset", in: -1_440...1_440, default: 0)
        let options = SearchOptions(order: .taken, utcOffsetMinutes: Int64(offset))
        var search = try SearchOperations.prepare(options, for: request)
        search.folders = try await UserFavorites(try request.userDrives).photoFolders()
        return search
    }

    private static func describe(_ result: SearchResult) -> FileDocument {
        var file = FileDocument.make(result.located, in: result.position.drive)
        file.add(.takenAt, .text(ISOTime.text(result.position.date)))
        let companions = result.companions.map {
            FileDocument.make($0, in: result.position.drive).json
        }
        if !companions.isEmpty { file.add(.companions, .array(companions)) }
        if result.details?.hasLocation == true { file.add(.hasLocation, .bool(true)) }
        guard let details = result.details, details.width > 0, details.height > 0 else {
            return file
        }
        file.add(.width, .integer(details.width))
        file.add(.height, .integer(details.height))
        // Setting bit 24 keeps the leading zeros of the six hexadecimal digits.
        file.add(.color, .text("#\(String(details.color | 1 << 24, radix: 16).suffix(6))"))
        if let length = details.durationMilliseconds { file.add(.duration, .integer(length)) }
        if let camera = details.camera { file.add(.camera, .text(camera)) }
        return file
    }
}
