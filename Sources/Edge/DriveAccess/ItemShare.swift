import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// A grant or a link, with its item as the user who may change it sees it.
package struct ItemShare {
    package enum Access {
        case grant(Grant, to: UserName, on: DriveItem)
        case link(ShareLink)

        package var item: DriveItem {
            switch self {
            case .grant(_, _, let item): item
            case .link(let link): link.item
            }
        }

        package var creator: UserName {
            switch self {
            case .grant(let grant, _, _): grant.grantedBy
            case .link(let link): link.creator
            }
        }

        package var role: DriveRole {
            switch self {
            case .grant(let grant, _, _): grant.role
            case .link(let link): link.options.role
            }
        }

        package var expires: Timestamp? {
            switch self {
            case .grant(let grant, _, _): grant.expires
            case .link(let link): link.expires
            }
        }
    }

    package let access: Access
    package let located: LocatedItem
    /// Whether it is a link that doesn't work at present. Only `shares(of:)` finds that out.
    package var isInactive = false
}

extension DriveHandle {
    /// Returns those of an item's own grants and links that the subject may change.
    package func shares(of located: LocatedItem) async throws -> [ItemShare] {
        let item = DriveItem(located.item.number, in: self.name)
        let path = ItemPath(from: item.number)
        var shares: [ItemShare] = []
        if located.role == .manager {
            for found in try await self.grants(on: path)
            where found.located.item.number == item.number {
                let access = ItemShare.Access.grant(found.grant, to: found.recipient, on: item)
                shares.append(ItemShare(access: access, located: located))
            }
        }
        do {
            for listed in try await self.links(to: path) {
                var share = ItemShare(access: .link(listed.link), located: located)
                share.isInactive = true
                if case .active = listed.state { share.isInactive = false }
                shares.append(share)
            }
        } catch DriveRefusal.noSuchItem {
            // The subject may have no links here. A refused query doesn't say why.
        }
        return shares
    }

    /// Returns the drive's grants and links that meet a condition, and that the subject may change.
    /// Only the first `CatalogLimits.listPage` that meet it count.
    package func shares(where isWanted: (ItemShare.Access) -> Bool) async throws -> [ItemShare] {
        let found: [ItemShare.Access]
        do { found = try await self.ownersShares(where: isWanted) } catch DriveRefusal.noSuchDrive {
            return []
        }
        guard !found.isEmpty else { return [] }
        let items = try await UserDrives(of: self.subject, self.access, deadline: self.deadline())
            .locatedItems(of: found.map(\.item))
        let rules = try await self.linkRules()
        var shares: [ItemShare] = []
        for var access in found {
            guard let located = items[access.item] else { continue }
            if located.role == .manager {
                if case .link(let link) = access { access = .link(rules.limiting(link)) }
                shares.append(ItemShare(access: access, located: located))
            } else if case .link(let link) = access, link.creator == self.subject.user {
                // The drive decides whether a team's editors control their own links.
                for share in try await self.shares(of: located) {
                    if case .link(let own) = share.access, own.token == link.token {
                        shares.append(share)
                    }
                }
            }
        }
        return shares
    }

    /// Asks as the owner, because the manager of a folder can't list the grants below it. So the
    /// caller must check the subject's role on each item.
    private func ownersShares(
        where isWanted: (ItemShare.Access) -> Bool
    ) async throws -> [ItemShare.Access] {
        guard let owner = UserName(try await self.open().bucket.owner.text) else { return [] }
        let (limit, deadline) = (CatalogLimits.listPage, self.deadline())
        var found: [ItemShare.Access] = []
        var links = AllShareLinksQuery(in: self.name, for: owner)
        repeat {
            let page = try await self.access.query(links, deadline: deadline)
            found += page.items.map { ItemShare.Access.link($0) }.filter(isWanted)
            links.after = page.next
        } while links.after != nil && found.count < limit
        var grants = GrantsQuery(on: nil, in: self.name, for: owner)
        repeat {
            let page = try await self.access.query(grants, deadline: deadline)
            for row in page.items {
                let item = DriveItem(row.located.item.number, in: self.name)
                let access = ItemShare.Access.grant(row.grant, to: row.recipient, on: item)
                if isWanted(access) { found.append(access) }
            }
            grants.after = page.next
        } while grants.after != nil && found.count < limit
        return Array(found.prefix(limit))
    }
}
