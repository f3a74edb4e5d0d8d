import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import WebDAV

/// Searches a user's tree: their own drive and all mounts.
struct TreeSearch {
    struct Found {
        let located: LocatedItem
        let id: SyncID
        let mount: MountedItem?
        /// The path from the tree's root.
        let names: [ItemName]
        let isFavorite: Bool
        /// The text around the words, if the file was found by its contents.
        var snippet: String?

        fileprivate var item: DriveItem { DriveItem(self.located.item.number, in: self.id.drive) }

        /// The approximate memory use of the path. Each name holds two arrays.
        fileprivate var pathBytes: Int { self.names.reduce(0) { $0 + 96 + 2 * $1.utf8.count } }
    }

    struct Criteria {
        let condition: SearchCondition
        /// The most results. Those modified last are kept.
        var limit: Int
    }

    /// The maximum number of items examined across all drives.
    private static let maxItems = 200_000
    /// Other tasks run after so many items, whose names may be slow to fold and to match.
    private static let itemsPerStep = 64
    /// How much longer each further page of the index's results is.
    private static let pageFactor = 4
    /// The most pages that a search in contents reads.
    private static let maxContentPages = 4
    /// The apps can't be told to ask again, so a search waits longer for an index than usual.
    private static let indexingTimeout: Duration = .seconds(8)

    private let request: DAVRequest
    /// Their items aren't looked up, so some may be deleted or hidden.
    private let mounts: [MountedItem]
    private let mountsByItem: [DriveItem: MountedItem]
    private let favorites: Set<DriveItem>

    init(_ request: DAVRequest) async throws {
        // A scoped session can't see the root, where the results' paths begin.
        guard request.subject.scope == nil else {
            throw DAVProblem(.outsideScope, "A scoped session can't search")
        }
        self.request = request
        self.mounts = try await request.mounts.list(
            of: request.subject, bypassCache: true, deadline: request.deadline
        ).items
        self.mountsByItem = Dictionary(self.mounts.map { ($0.item, $0) }) { first, _ in first }
        self.favorites = Set(try await request.favoriteItems())
    }

    /// Returns the results, and whether a limit may have left out matching names.
    func find(
        _ criteria: Criteria, below top: DAVPath
    ) async throws -> (found: [Found], isCutShort: Bool) {
        if let number = criteria.condition.fileNumber {
            let found = try await self.item(number)
            return (found.filter { self.holds(criteria.condition, $0) }, false)
        }
        guard case .item(let drive, let path) = top.place,
            let folder = try await self.request.find(path, in: drive)?.item.number
        else { throw DAVProblem.notFound }
        // The search in contents runs last, but reserves its memory first. Requests must wait for
        // the memory pools in a fixed order, or two could each hold what the other needs.
        let contents = try await self.contentSearch(for: criteria)
        var found = SearchResults(criteria)
        var folders = [DriveItem(folder, in: drive)]
        if top.isTreeRoot {
            folders += self.mounts.map(\.item)
            try await self.addMounts(to: &found)
        }
        if criteria.condition.requiresFavorite {
            try await self.addFavorites(below: Set(folders), to: &found)
        } else {
            for preselection in criteria.condition.preselections {
                try await self.add(preselection, below: folders, to: &found)
            }
        }
        let named = found.all
        let isCutShort = found.hasUnexamined || named.count < found.addedCount
        guard let contents else { return (named, isCutShort) }
        let all = await self.appending(
            contents, below: top.isTreeRoot ? nil : folders[0], to: named, limit: criteria.limit)
        return (found.limited(all), isCutShort)
    }

    private func contentSearch(for criteria: Criteria) async throws -> DriveSearch? {
        guard let text = criteria.condition.typedText,
            text.utf8.count <= SearchOptions.maxTextBytes,
            !WordQuery(text).terms.isEmpty
        else { return nil }
        var options = SearchOptions(text)
        options.matchesPaths = false
        var search = DriveSearch(options, for: self.request.subject, self.request.drives)
        search.limit = min(criteria.limit, CatalogLimits.listPage)
        try await search.includeContents(
            reserving: self.request.exchange.memory, on: self.request.exchange.loop)
        return search
    }

    /// Appends the further results of a search in contents, in a folder or else everywhere.
    private func appending(
        _ search: DriveSearch, below folder: DriveItem?, to named: [Found], limit: Int
    ) async -> [Found] {
        let known = Set(named.map(\.item))
        let deadline = self.request.deadline
        var (search, all) = (search, named)
        for _ in 0..<Self.maxContentPages where all.count < limit {
            let page: DriveSearch.Page
            // The apps can't show a notice, and an error would hide the matching names too.
            do {
                if let folder {
                    page = try await search.page(below: folder, deadline: deadline)
                } else {
                    page = try await search.page(deadline: deadline)
                }
            } catch { break }
            for result in page.results {
                let drive = result.position.drive
                guard !known.contains(DriveItem(result.located.item.number, in: drive)),
                    var found = self.locate(result.located, in: drive)
                else { continue }
                found.snippet = page.snippet(of: result)?.joined()
                all.append(found)
            }
            guard let next = page.next else { break }
            search.after = next
        }
        return all
    }

    /// Evaluates the condition for the items that pass a preselection, newest first, until enough
    /// of them match.
    private func add(
        _ preselection: Preselection, below folders: [DriveItem], to found: inout SearchResults
    ) async throws {
        let part = preselection.namePart
        var options = SearchOptions(part.utf8.count <= SearchOptions.maxTextBytes ? part : "")
        (options.order, options.until) = (.modified, preselection.modifiedBefore)
        options.from = preselection.modifiedSince
        options.matchesPaths = false
        var search = DriveSearch(options, for: self.request.subject, self.request.drives)
        search.indexingTimeout = Self.indexingTimeout
        if let families = preselection.mediaFamilies { search.preselect(mediaFamilies: families) }
        // Usually all that pass also match, and the first page is the answer. Otherwise the pages
        // grow, since each takes another scan of the index.
        search.limit = min(found.criteria.limit, CatalogLimits.listPage)
        let deadline = self.request.deadline
        var count = 0
        repeat {
            let page = try await search.page(belowAll: folders, deadline: deadline)
            if let drive = page.unavailable.min() {
                throw DAVProblem(.unavailable, "\(drive) can't be searched right now")
            }
            for result in page.results {
                count += self.add([result.located], in: result.position.drive, to: &found)
                found.examinedCount += 1
                guard found.examinedCount.isMultiple(of: Self.itemsPerStep) else { continue }
                try await self.request.exchange.loop.sleep(for: .zero)
            }
            search.after = page.next
            search.limit = min(Self.pageFactor * search.limit, CatalogLimits.listPage)
        } while search.after != nil && found.examinedCount < Self.maxItems
            && count < found.criteria.limit
        if search.after != nil { found.hasUnexamined = true }
    }

    /// Adds the mounts themselves. Only those whose names and kinds may match are looked up.
    private func addMounts(to found: inout SearchResults) async throws {
        let alternatives = found.criteria.condition.preselections.map { preselection in
            let named = SearchCondition.compares(
                .like, property: "displayname", with: .init("%\(preselection.namePart)%"))
            // A folder has no media type.
            return preselection.mediaFamilies == nil ? named : .all([.not(.isFolder), named])
        }
        let items = self.mounts.filter { mount in
            SearchCondition.any(alternatives).holds(isFolder: mount.isFolder) { _ in
                .text(mount.name.description)
            }
        }.map(\.item)
        let locatedItems = try await self.request.userDrives.locatedItems(of: items)
        for item in items {
            // A mount that is nested in another one is found through the outer one.
            guard let located = locatedItems[item],
                self.locate(located, in: item.drive)?.mount?.item == item
            else { continue }
            self.add([located], in: item.drive, to: &found)
        }
    }

    private func addFavorites(
        below folders: Set<DriveItem>, to found: inout SearchResults
    ) async throws {
        let items = self.favorites.sorted { ($0.drive, $0.number) < ($1.drive, $1.number) }
        let locatedItems = try await self.request.userDrives.locatedItems(of: items)
        for item in items {
            guard let located = locatedItems[item],
                located.ancestors.dropLast().contains(where: {
                    folders.contains(DriveItem($0, in: item.drive))
                })
            else { continue }
            self.add([located], in: item.drive, to: &found)
        }
    }

    /// Adds the items that match, and returns their number.
    @discardableResult
    private func add(
        _ items: [LocatedItem], in drive: BucketName, to found: inout SearchResults
    ) -> Int {
        let matches = items.compactMap { self.locate($0, in: drive) }
            .filter { self.holds(found.criteria.condition, $0) }
        found.add(matches)
        return matches.count
    }

    private func item(_ number: UInt64) async throws -> [Found] {
        let item = SyncID.item(
            number, own: self.request.user.drive,
            others: self.mounts.lazy.map(\.item.drive))
        guard let item,
            let found = try await self.request.find(ItemPath(from: item.number), in: item.drive)
        else { return [] }
        return self.locate(found.located, in: item.drive).map { [$0] } ?? []
    }

    /// Returns an item's position in the tree, or `nil` if it isn't in the tree.
    private func locate(_ located: LocatedItem, in drive: BucketName) -> Found? {
        let id = self.request.syncID(of: located.item, in: drive)
        let names = located.folders.map(\.name) + [located.item.name]
        let isFavorite = self.favorites.contains(DriveItem(located.item.number, in: drive))
        guard drive != self.request.user.drive else {
            return Found(located: located, id: id, mount: nil, names: names, isFavorite: isFavorite)
        }
        for (depth, number) in located.ancestors.enumerated() {
            guard let mount = self.mountsByItem[DriveItem(number, in: drive)] else { continue }
            // `names` starts below the topmost visible folder.
            let below = located.item.number == located.top ? [] : names.dropFirst(depth)
            return Found(
                located: located, id: id, mount: mount, names: [mount.name] + below,
                isFavorite: isFavorite)
        }
        return nil
    }

    private func holds(_ condition: SearchCondition, _ found: Found) -> Bool {
        let item = found.located.item
        return condition.holds(isFolder: item.isFolder) { property in
            switch property {
            case "displayname": found.names.last.map { .text($0.description) }
            case "getcontenttype": item.mediaType.map { .text($0) }
            case "getlastmodified": .number(item.modified.milliseconds / 1_000)
            case "fileid": .number(Int64(clamping: found.id.number))
            case "size": .number(Int64(clamping: item.bytes))
            case "favorite": .number(found.isFavorite ? 1 : 0)
            default: nil
            }
        }
    }
}

/// Collects results within the limits on their number and memory.
private struct SearchResults {
    /// The maximum memory for the results' paths. Further results are dropped.
    private static let maxPathBytes = 8 << 20

    let criteria: TreeSearch.Criteria
    private var found: [TreeSearch.Found] = []
    private var pathBytes = 0
    /// All items that were added. One may pass several preselections.
    private var added: Set<DriveItem> = []
    /// The number of items that the index has preselected.
    var examinedCount = 0
    /// Whether the search has stopped before the last item.
    var hasUnexamined = false

    init(_ criteria: TreeSearch.Criteria) { self.criteria = criteria }

    var addedCount: Int { self.added.count }

    mutating func add(_ matches: [TreeSearch.Found]) {
        let found = matches.filter { self.added.insert($0.item).inserted }
        self.found += found
        self.pathBytes += found.reduce(0) { $0 + $1.pathBytes }
        // Trimming sorts all results, so it waits until twice the limit has accumulated.
        guard self.found.count > 2 * self.criteria.limit || self.pathBytes > 2 * Self.maxPathBytes
        else { return }
        self.found = self.all
        self.pathBytes = self.found.reduce(0) { $0 + $1.pathBytes }
    }

    var all: [TreeSearch.Found] {
        self.limited(self.found.sorted { $0.located.item.modified > $1.located.item.modified })
    }

    /// Returns the first results that are within the limits.
    func limited(_ sorted: [TreeSearch.Found]) -> [TreeSearch.Found] {
        var pathBytes = 0
        return Array(
            sorted.prefix(self.criteria.limit).prefix {
                pathBytes += $0.pathBytes
                return pathBytes <= Self.maxPathBytes
            })
    }
}
