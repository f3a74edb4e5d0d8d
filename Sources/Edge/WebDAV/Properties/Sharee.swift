import Catalog
import DriveAccess
import Formats
import Gateway
import Primitives

/// Whom an item is shared with, as Nextcloud's clients see it.
package struct Sharee: Sendable {
    /// The share type.
    package enum Kind: UInt64, Sendable {
        case user = 0
        case team = 1
        case link = 3
    }

    package let kind: Kind
    package let name: String
    /// The display name. Users choose theirs, so this also has the unique name.
    package let label: String

    package init(_ kind: Kind, name: String = "", displayName: String = "") {
        self.kind = kind
        self.name = name
        self.label = displayName.isEmpty || displayName == name ? name : "\(displayName) (\(name))"
    }
}

/// Looks up users and teams for one response, each of them once.
package struct ShareeLookup {
    /// The most items of a page whose recipients are named, since each takes a query.
    private static let maxNamedItems = 100

    private let request: DAVRequest
    private var known: [UserName: Sharee] = [:]

    package init(_ request: DAVRequest) { self.request = request }

    /// Returns the user or team with a name, or `nil` if there is none.
    package func find(_ name: UserName) async throws -> Sharee? {
        do {
            let user = try await self.request.query(UserQuery(name))
            if user.isRemoved { return nil }
            return Sharee(.user, name: name.text, displayName: user.displayName)
        } catch is DriveRefusal {
            // Users and teams share one namespace.
        }
        do {
            let team = try await self.request.query(TeamQuery(name))
            if team.isRemoved { return nil }
            return Sharee(.team, name: name.text, displayName: team.displayName)
        } catch is DriveRefusal {
            return nil
        }
    }

    /// Describes a user or team. If its group is unavailable, it has only its name, so that the
    /// share can still be listed and revoked.
    package mutating func describe(_ name: UserName) async -> Sharee {
        if let sharee = self.known[name] { return sharee }
        let found: Sharee?
        do { found = try await self.find(name) } catch { found = nil }
        let sharee = found ?? Sharee(.user, name: name.text)
        self.known[name] = sharee
        return sharee
    }

    /// Returns the sharees of the items that may have grants, and of those that have links.
    ///
    /// - Parameter withNames: If `false`, this takes no query, and grants count as a nameless user.
    mutating func sharees(
        granted: [ItemNumber], linked: [ItemNumber], in drive: BucketName, withNames: Bool
    ) async throws -> [ItemNumber: [Sharee]] {
        var sharees: [ItemNumber: [Sharee]] = [:]
        for (index, item) in granted.enumerated() {
            guard withNames, index < Self.maxNamedItems else {
                sharees[item] = [Sharee(.user)]
                continue
            }
            do {
                let grants = try await self.request.drive(drive).grants(on: ItemPath(from: item))
                for grant in grants where grant.located.item.number == item {
                    let sharee = await self.describe(grant.recipient)
                    sharees[item, default: []].append(sharee)
                }
            } catch is DriveRefusal {
                // The item has just been moved or purged. A 404 would apply to its whole folder.
            }
        }
        for item in linked { sharees[item, default: []].append(Sharee(.link)) }
        return sharees
    }
}

extension DriveRole {
    /// Returns the OCS permission bits: 1 read, 2 update, 4 create, 8 delete and 16 share.
    package func sharePermissions(on item: Item) -> UInt64 {
        switch self {
        case .viewer: 1
        case .uploader: 4
        case .editor: item.isFolder ? 15 : 3
        case .manager: item.isFolder ? 31 : 19
        }
    }
}

extension XMLName {
    static let shareTypes = XMLName.ownCloud("share-types")
    static let sharees = XMLName.nextcloud("sharees")
    static let privateLink = XMLName.ownCloud("privatelink")
    static let sharePermissions = XMLName(
        "http://open-collaboration-services.org/ns", "share-permissions")
}

extension DAVProperty.Value {
    /// Returns the value of `oc:share-types`, or `nil` if the item isn't shared.
    static func types(of sharees: [Sharee]) -> DAVProperty.Value? {
        guard !sharees.isEmpty else { return nil }
        let types = Set(sharees.map(\.kind.rawValue)).sorted()
        return .elements { xml in
            for type in types { xml.element("oc:share-type", type) }
        }
    }

    /// Returns the value of `nc:sharees`, or `nil` if the item isn't shared.
    static func list(of sharees: [Sharee]) -> DAVProperty.Value? {
        guard !sharees.isEmpty else { return nil }
        return .elements { xml in
            for sharee in sharees {
                xml.element("nc:sharee") { xml in
                    xml.element("nc:id", sharee.name)
                    xml.element("nc:display-name", sharee.label)
                    xml.element("nc:type", sharee.kind.rawValue)
                }
            }
        }
    }
}
