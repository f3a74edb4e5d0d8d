import Primitives

/// A role of a user or team. It applies to the item `through` and everything in it.
@Memberwise package struct GrantDocument: ListedDocument {
    package static let listName = "grants"
    package let username: String
    package let displayName: String?
    package let role: String
    package let grantedBy: String
    package let grantedAt: String
    package let expiresAt: String?
    package let through: FileDocument
}

/// A file or folder that is shared with the user, or with one of their teams.
@Memberwise package struct ShareDocument: ListedDocument {
    package static let listName = "shares"
    package let file: FileDocument
    package let sharedBy: String
    package let team: String?
    package let sharedAt: String
    package let state: String
}

/// The grants and links in the user's drives.
@Memberwise package struct SharedByMeDocument: APIDocument {
    package let grants: [GrantDocument]
    package let links: [FileShareLinkDocument]
}

/// The settings of a share link.
@Memberwise package struct ShareLinkSettingsDocument: APIDocument {
    package let id: String
    package let label: String
    package let title: String
    package let createdBy: String
    package let createdAt: String
    package let expiresAt: String?
    package let password: Bool
    package let role: String
    package let downloads: Int
    package let maxDownloads: Int?
    package let publicCacheSeconds: Int?
}

/// A share link. If it doesn't work, `detail` says why.
@Memberwise package struct ShareLinkDocument: ListedDocument {
    package static let listName = "links"
    @Flattened package var settings: ShareLinkSettingsDocument
    package let status: String
    package let detail: String?
}

/// A share link and its item.
@Memberwise package struct FileShareLinkDocument: APIDocument {
    @Flattened package var settings: ShareLinkSettingsDocument
    package let file: FileDocument
}

/// The number of links below a folder, and the first of them.
@Memberwise package struct NestedShareLinksDocument: APIDocument {
    package let count: Int
    package let links: [FileShareLinkDocument]
}

/// The secret URL of a share link.
@Memberwise package struct ShareLinkURLDocument: APIDocument {
    package let id: String
    package let url: String
    package let path: String
}

/// What a user can sync, and the IDs of their other shares.
@Memberwise package struct MountsDocument: APIDocument {
    package let ownDrive: String
    package let mounts: [Mount]
    package let hidden: [String]
    package let revoked: [String]

    @Memberwise package struct Mount: APIDocument {
        package let id: String
        package let name: String
        package let origin: String
    }
}

/// A user's notifications.
@Memberwise package struct InboxDocument: APIDocument {
    package let notifications: [Entry]
    package let unread: Int

    @Memberwise package struct Entry: APIDocument {
        package let id: String
        package let kind: String
        package let fileID: String
        package let name: String
        package let actors: [String]
        package let count: Int
        package let time: String
        package let shareState: String?
        package let read: Bool
    }
}
