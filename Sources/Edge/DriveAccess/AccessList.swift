import Catalog
import Primitives

/// Who has access to an item, as far as one subject may know. See `ops/design/share.md`.
package struct AccessList: Sendable {
    package let located: LocatedItem
    /// The grants on the item and on the folders above it, from the top down.
    package fileprivate(set) var grants: [ItemGrant] = []
    /// The links to the item itself.
    package fileprivate(set) var links: [DriveAccess.ListedShareLink] = []
    /// The folders whose links cover the item, nearest first.
    package fileprivate(set) var linkedFolders: [LinkedFolder] = []
    /// Whether the subject manages the whole drive, so that nothing can be hidden from them, and
    /// all grants fit into the list.
    package fileprivate(set) var isComplete = false

    package struct LinkedFolder: Sendable {
        package let folder: LocatedItem
        package let links: [DriveAccess.ListedShareLink]
    }
}

extension DriveHandle {
    /// Returns who has access to an item that the subject can see. Links include inactive ones.
    package func accessList(of path: ItemPath) async throws -> AccessList {
        let located = try await self.find(path).located
        let item = located.item
        var list = AccessList(located: located)
        var hasAllGrants = true
        if located.role == .manager {
            let now = self.access.clusterTime
            let grants = try await self.grants(on: ItemPath(from: item.number))
            hasAllGrants = grants.count < CatalogLimits.listPage
            list.grants = grants.filter { given in
                if let expires = given.grant.expires, expires <= now { return false }
                // A folder's uploaders can neither read nor replace the files in it.
                return item.isFolder || given.grant.role != .uploader
            }
        }
        guard let direct = try await self.visibleLinks(to: item.number) else { return list }
        list.links = direct
        // A folder's link doesn't open its trash.
        if located.isPresent, item.number != located.top {
            let above: [ItemNumber] = [located.top] + located.folders.map(\.number)
            for number in above.reversed() {
                // Roles only get weaker towards the root, so the rest would be refused too.
                guard let links = try await self.visibleLinks(to: number) else { return list }
                let covering = links.filter { $0.link.options.role != .uploader }
                if covering.isEmpty { continue }
                let folder = try await self.find(ItemPath(from: number)).located
                list.linkedFolders.append(AccessList.LinkedFolder(folder: folder, links: covering))
            }
        }
        if located.top == .root, hasAllGrants {
            list.isComplete = try await self.find(ItemPath()).located.role == .manager
        }
        return list
    }

    /// Returns `nil` if the subject may not list the item's links.
    private func visibleLinks(to item: ItemNumber) async throws -> [DriveAccess.ListedShareLink]? {
        do { return try await self.links(to: ItemPath(from: item)) } catch {
            guard error is DriveRefusal else { throw error }
            return nil
        }
    }
}
