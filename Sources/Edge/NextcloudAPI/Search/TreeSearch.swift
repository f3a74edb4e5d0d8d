import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import WebDAV

/// Searches a user's tree: their own drive and all mounts.
struct TreeSearch {
    struct Found {
        let place: LocatedItem
        let id: SyncID
        let mount: MountedItem?
        /// The path from the tree's root.
        let names: [ItemName]

        /// The approximate memory use of the path. Each name holds two arrays.
        fileprivate var pathBytes: Int { self.names.reduce(0) { $0 + 96 + 2 * $1.utf8.count } }
    }

    struct Criteria {
        let condition: SearchCondition
        /// Whether to return the most recently modified matches instead of the first ones found.
        var isLatestFirst = false
        var limit: Int
    }

    /// The maximum number of items examined across all drives.
    private static let maxItems = 200_000

    private let request: DAVRequest
    private let mounts: [FoundMount]

    init(_ request: DAVRequest) async throws(DAVProblem) {
        // A scoped session can't see the root, where the results' paths begin.
        guard request.subject.scope == nil else {
            throw DAVProblem(.forbidden, "A scoped session can't search")
        }
        self.request = request
        self.mounts = try await FoundMounts(request).present
    }

    func find(_ criteria: Criteria, below top: DAVPath) async throws(DAVProblem) -> [Found] {
        if let number = criteria.condition.fileNumber {
            return try await self.item(number).filter { self.holds(criteria.condition, $0) }
        }
        guard case .item(let drive, let folder) = top.place else { throw .notFound }
        var found = SearchResults(criteria)
        var folders = [(drive, folder)]
        if top.isTreeRoot {
            for mount in self.mounts {
                let item = mount.mount.item
                folders.append((item.drive, ItemPath(from: item.number)))
                self.add([mount.place], in: item.drive, to: &found)
            }
        }
        let text = FoldedName.of(criteria.condition.namePart)
        var left = Self.maxItems
        for (drive, folder) in folders {
            var start: [TreePosition] = []
            repeat {
                let query = SearchQuery(
                    for: text, below: folder, in: drive, for: self.request.subject, start: start)
                let page = try await mappingErrors { () throws(DriveError) in
                    try await self.request.drives.query(query, deadline: self.request.deadline)
                }
                self.add(page.items, in: drive, to: &found)
                left -= max(page.items.count, 1)
                start = page.next
            } while !start.isEmpty && left > 0 && !found.isFull
        }
        return found.all
    }

    private func add(_ places: [LocatedItem], in drive: BucketName, to found: inout SearchResults) {
        found.add(
            places.compactMap { self.locate($0, in: drive) }
                .filter { self.holds(found.criteria.condition, $0) })
    }

    private func item(_ number: UInt64) async throws(DAVProblem) -> [Found] {
        let item = SyncID.item(
            number, own: self.request.user.drive,
            others: self.mounts.lazy.map(\.mount.item.drive))
        guard let item,
            let found = try await self.request.find(ItemPath(from: item.number), in: item.drive)
        else { return [] }
        return self.locate(found.place, in: item.drive).map { [$0] } ?? []
    }

    /// Returns an item's position in the tree, or `nil` if it isn't in the tree.
    private func locate(_ place: LocatedItem, in drive: BucketName) -> Found? {
        let id = self.request.syncID(of: place.item, in: drive)
        let names = place.folders.map(\.name) + [place.item.name]
        guard drive != self.request.user.drive else {
            return Found(place: place, id: id, mount: nil, names: names)
        }
        for found in self.mounts where found.mount.item.drive == drive {
            // `names` starts below the topmost visible folder.
            guard let depth = place.ancestors.firstIndex(of: found.mount.item.number) else {
                continue
            }
            let below = place.item.number == place.top ? [] : names.dropFirst(depth)
            return Found(
                place: place, id: id, mount: found.mount, names: [found.mount.name] + below)
        }
        return nil
    }

    private func holds(_ condition: SearchCondition, _ found: Found) -> Bool {
        let item = found.place.item
        return condition.holds(isFolder: item.isFolder) { property in
            switch property {
            case "displayname": found.names.last.map { .text($0.description) }
            case "getcontenttype": item.mediaType.map { .text($0) }
            case "getlastmodified": .number(item.modified.milliseconds / 1_000)
            case "fileid": .number(Int64(clamping: found.id.number))
            case "size": .number(Int64(clamping: item.bytes))
            case "favorite":
                .number(DeadProperties(of: item)[Self.favorite]?.text == "1" ? 1 : 0)
            default: nil
            }
        }
    }

    private static let favorite = XMLName.ownCloud("favorite")
}

/// Collects results within the limits on their number and memory.
private struct SearchResults {
    /// The maximum memory for the results' paths. Further results are dropped.
    private static let maxPathBytes = 8 << 20

    let criteria: TreeSearch.Criteria
    private var found: [TreeSearch.Found] = []
    private var pathBytes = 0

    init(_ criteria: TreeSearch.Criteria) { self.criteria = criteria }

    /// Whether no later match can be among the results.
    var isFull: Bool { !self.criteria.isLatestFirst && self.found.count >= self.criteria.limit }

    mutating func add(_ found: [TreeSearch.Found]) {
        self.found += found
        self.pathBytes += found.reduce(0) { $0 + $1.pathBytes }
        guard self.found.count > 2 * self.criteria.limit || self.pathBytes > 2 * Self.maxPathBytes
        else { return }
        self.found = self.all
        self.pathBytes = self.found.reduce(0) { $0 + $1.pathBytes }
    }

    var all: [TreeSearch.Found] {
        let sorted =
            self.criteria.isLatestFirst
            ? self.found.sorted { $0.place.item.modified > $1.place.item.modified } : self.found
        var pathBytes = 0
        return Array(
            sorted.prefix(self.criteria.limit).prefix {
                pathBytes += $0.pathBytes
                return pathBytes <= Self.maxPathBytes
            })
    }
}
