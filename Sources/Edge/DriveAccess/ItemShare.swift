import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// A grant or a link, with its item as the user who may change it sees it.
package struct ItemShare: Sendable {
    package enum Access: Sendable {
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

    /// The position after a grant or link, in a listing of several drives.
    package struct Cursor: Sendable {
        let drive: BucketName
        let isLink: Bool
        let key: KeySuffix

        init(after access: Access) {
            self.drive = access.item.drive
            switch access {
            case .grant(_, let recipient, let item):
                (self.isLink, self.key) = (false, GrantsQuery.position(of: recipient, on: item))
            case .link(let link):
                (self.isLink, self.key) = (true, AllShareLinksQuery.position(of: link))
            }
        }

        /// The form that clients pass back.
        package var text: String {
            "\(self.drive):\(Hex.encode(self.key.bytes)):\(self.isLink ? "link" : "grant")"
        }

        package init?(_ text: String) {
            guard let parts = KeySuffix.parse(cursor: text), let drive = BucketName(parts.name),
                let key = parts.key
            else { return nil }
            (self.drive, self.isLink, self.key) = (drive, parts.rest == "link", key)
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
            // The item's own grants come last, possibly after pages of inherited ones.
            var query = GrantsQuery(on: path, in: self.name, for: self.subject)
            let deadline = self.deadline()
            repeat {
                let page = try await self.access.query(query, deadline: deadline)
                for found in page where found.located.item.number == item.number {
                    let access = ItemShare.Access.grant(found.grant, to: found.recipient, on: item)
                    shares.append(ItemShare(access: access, located: located))
                }
                query.after = page.next
            } while query.after != nil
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
}
