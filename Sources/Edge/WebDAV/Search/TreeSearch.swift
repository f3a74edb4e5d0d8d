import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// Finds files in what sync clients see of a user: the own drive, and what others share.
struct TreeSearch {
    struct Found {
        let place: LocatedItem
        let id: SyncID
        let mount: MountedItem?
        /// From the top folder on.
        let names: [ItemName]

        /// Approximately the memory of the path: each name has two arrays.
        fileprivate var pathBytes: Int { self.names.reduce(0) { $0 + 96 + 2 * $1.utf8.count } }
    }

    /// What is searched for, and how much of it.
    struct Wish {
        let condition: SearchCondition
        /// The files that were modified last, instead of those that are found first.
        var isLatestFirst = false
        var limit: Int
    }

    /// Of all drives together. What comes later is not found.
    private static let maxItems = 200_000

    private let request: DAVRequest
    private let mounts: [FoundMount]

    init(_ request: DAVRequest) async throws(DAVProblem) {
        // It doesn't see the top folder, from which the paths of the answer begin.
        guard request.subject.scope == nil else {
            throw DAVProblem(.forbidden, "A session with a scope can't search")
        }
        self.request = request
        self.mounts = try await FoundMounts(request).present
    }

    func find(_ wish: Wish, below top: DAVPath) async throws(DAVProblem) -> [Found] {
        if let number = wish.condition.fileNumber {
            return try await self.item(number).filter { self.holds(wish.condition, $0) }
        }
        guard case .item(let drive, let folder) = top.place else { throw .notFound }
        var found = Chosen(wish)
        var folders = [(drive, folder)]
        if top.isTreeRoot {
            for mount in self.mounts {
                let item = mount.mount.item
                folders.append((item.drive, ItemPath(from: item.number)))
                self.add([mount.place], in: item.drive, to: &found)
            }
        }
        let text = FoldedName.of(wish.condition.namePart)
        var left = Self.maxItems
        for (drive, folder) in folders {
            var start: [SearchPlace] = []
            repeat {
                let query = SearchQuery(
                    for: text, below: folder, in: drive, for: self.request.subject, start: start)
                let page = try await mappingErrors { () throws(DriveError) in
                    try await self.request.drives.ask(query, deadline: self.request.deadline)
                }
                self.add(page.items, in: drive, to: &found)
                left -= max(page.items.count, 1)
                start = page.next
            } while !start.isEmpty && left > 0 && !found.isFull
        }
        return found.all
    }

    private func add(_ places: [LocatedItem], in drive: BucketName, to found: inout Chosen) {
        found.add(
            places.compactMap { self.locate($0, in: drive) }
                .filter { self.holds(found.wish.condition, $0) })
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

    /// Nil for what is not in the tree.
    private func locate(_ place: LocatedItem, in drive: BucketName) -> Found? {
        let id = self.request.syncID(of: place.item, in: drive)
        let names = place.folders.map(\.name) + [place.item.name]
        guard drive != self.request.user.drive else {
            return Found(place: place, id: id, mount: nil, names: names)
        }
        for found in self.mounts where found.mount.item.drive == drive {
            // The first name is that of the item after the top.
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

    private static let favorite = XMLName(XMLName.ownCloud, "favorite")
}

/// Keeps no more than a client wants.
private struct Chosen {
    /// The most memory for the paths of the results. Results beyond it are left out.
    private static let maxPathBytes = 8 << 20

    let wish: TreeSearch.Wish
    private var found: [TreeSearch.Found] = []
    private var pathBytes = 0

    init(_ wish: TreeSearch.Wish) { self.wish = wish }

    /// Whether nothing that comes later can be wanted.
    var isFull: Bool { !self.wish.isLatestFirst && self.found.count >= self.wish.limit }

    mutating func add(_ found: [TreeSearch.Found]) {
        self.found += found
        self.pathBytes += found.reduce(0) { $0 + $1.pathBytes }
        guard self.found.count > 2 * self.wish.limit || self.pathBytes > 2 * Self.maxPathBytes
        else { return }
        self.found = self.all
        self.pathBytes = self.found.reduce(0) { $0 + $1.pathBytes }
    }

    var all: [TreeSearch.Found] {
        let sorted =
            self.wish.isLatestFirst
            ? self.found.sorted { $0.place.item.modified > $1.place.item.modified } : self.found
        var pathBytes = 0
        return Array(
            sorted.prefix(self.wish.limit).prefix {
                pathBytes += $0.pathBytes
                return pathBytes <= Self.maxPathBytes
            })
    }
}
