import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// An item and the context from which its live properties are computed.
package struct ItemView {
    let item: Item
    let id: SyncID
    let owner: OwnerID
    /// The owner's display name, if it was requested.
    package var ownerName: String?
    let role: DriveRole
    /// Whether the user may create links to the item as an editor of its team.
    package var allowsMemberLink = false
    /// The mount that contains the item, if any.
    let mount: MountedItem?
    var locks: [ActiveLock] = []
    var appLock: AppLock?
    /// Whether the user has starred the item.
    package var isFavorite = false
    /// The drive's free quota in bytes, or `nil` if it is unlimited or wasn't requested. Some
    /// clients get a negative number for "unlimited".
    var availableBytes: Int64?
    /// Overrides the item's name.
    package var displayName: String?
    /// Whom the item itself is shared with, if a manager has requested that.
    var sharees: [Sharee] = []
    /// The URL of internal links up to the ID, if `oc:privatelink` was requested.
    var linkPrefix: String?
    /// Overrides the item's ETag.
    var etag: String?
    /// Overrides the item's modification time.
    var modified: Timestamp?
    /// When the drive was created or restored, if `oc:data-fingerprint` was requested.
    var driveCreated: Timestamp?
    /// What is known about an image, if the request is for that file alone.
    var media: MediaDetails?

    package init(_ item: Item, id: SyncID, owner: OwnerID, role: DriveRole, mount: MountedItem?) {
        self.item = item
        self.id = id
        self.owner = owner
        self.role = role
        self.mount = mount
    }

    /// The value of `share-permissions`. Without a manager's bits, the apps offer no links either.
    var sharePermissions: UInt64 {
        let role: DriveRole = self.allowsMemberLink ? .manager : self.role
        return role.sharePermissions(on: self.item)
    }

    var isTop: Bool { self.item.number == .root }

    /// The value of `oc:permissions`.
    ///
    /// The flags are `G` read, `D` delete, `N` rename, `V` move, `W` write, `C` create files, `K`
    /// create folders and `R` share. `S` marks a share, and `M` a team drive, which some clients
    /// ask about before they download it.
    package var permissions: String {
        var flags = Self.permissions(
            of: self.item.number, isFolder: self.item.isFolder, self.role, in: self.mount)
        if self.allowsMemberLink, self.role == .editor { flags += "R" }
        let isMount = self.mount?.item.number == self.item.number
        return self.appLock?.permissions(flags, isMount: isMount) ?? flags
    }

    package static func permissions(
        of item: ItemNumber, isFolder: Bool, _ role: DriveRole, in mount: MountedItem?
    ) -> String {
        // Only the top of a mount is marked. Apps offer "Leave this share" for any item with `S`,
        // which sends `DELETE`, and desktop client 3.16 leaves out each subfolder with `M`.
        let origin = mount?.item.number == item ? mount?.origin : nil
        var flags =
            switch origin {
            case nil: ""
            case .share, .teamShare: "S"
            case .teamDrive: "M"
            }
        if role == .manager { flags += "R" }
        // Uploaders can't read anything.
        guard role >= .viewer else { return flags }
        flags += "G"
        if let mount, mount.item.number == item {
            // A user can rename a mount, and remove a share. Desktop clients rename a top-level
            // folder only if they may move it; otherwise they move its contents out of its drive.
            flags += mount.origin == .share ? "DNV" : "NV"
        } else if role >= .editor, item != .root {
            flags += "DNV"
        }
        guard role >= .editor else { return flags }
        return flags + (isFolder ? "CK" : "W")
    }
}

/// A property that the server computes: those of RFC 4918 §15 and RFC 4331, and vendor extensions.
struct LiveProperty: Sendable {
    let name: XMLName
    /// Whether an `allprop` request returns it.
    let isInAllprop: Bool
    let tags: XMLWriter.Tags
    /// Returns this property of an item, or `nil` if the item doesn't have it.
    let value: @Sendable (ItemView) -> DAVProperty.Value?

    private init(
        _ name: XMLName, isInAllprop: Bool = false,
        value: @escaping @Sendable (ItemView) -> DAVProperty.Value?
    ) {
        self.name = name
        self.isInAllprop = isInAllprop
        self.tags = DAVProperty.tags(of: name)
        self.value = value
    }

    private static func text(
        _ name: XMLName, isInAllprop: Bool = false,
        _ text: @escaping @Sendable (ItemView) -> String?
    ) -> LiveProperty {
        LiveProperty(name, isInAllprop: isInAllprop) { text($0).map { .text($0) } }
    }

    static let favoriteName = XMLName.ownCloud("favorite")
    static let photoSizeName = XMLName.nextcloud("metadata-photos-size")

    static let all: [LiveProperty] = [
        LiveProperty(.dav("resourcetype"), isInAllprop: true) {
            .resourceType(isFolder: $0.item.isFolder)
        },
        .text(.dav("displayname"), isInAllprop: true) {
            $0.displayName ?? ($0.isTop ? $0.id.drive.text : $0.item.name.description)
        },
        LiveProperty(.dav("getcontentlength"), isInAllprop: true) {
            $0.item.isFolder ? nil : .number($0.item.bytes)
        },
        .text(.dav("getcontenttype"), isInAllprop: true) { $0.item.mediaType },
        LiveProperty(.dav("getetag"), isInAllprop: true) {
            if $0.etag == nil, let stamp = $0.item.stamp { return .etag(stamp) }
            return .text("\"\($0.etag ?? $0.item.davETag)\"")
        },
        LiveProperty(.dav("getlastmodified"), isInAllprop: true) {
            .date($0.modified ?? $0.item.modified)
        },
        LiveProperty(.dav("lastmodified")) { $0.item.isFolder ? nil : .date($0.item.modified) },
        LiveProperty(Self.windowsModified) { $0.item.isFolder ? nil : .date($0.item.modified) },
        LiveProperty(.dav("creationdate"), isInAllprop: true) { .isoDate($0.item.created) },
        LiveProperty(.dav("supportedlock"), isInAllprop: true) { _ in .markup(Self.supportedLocks)
        },
        LiveProperty(.dav("lockdiscovery"), isInAllprop: true) { view in
            guard !view.locks.isEmpty else { return .text("") }
            return .elements { [locks = view.locks] xml in
                for lock in locks { lock.write(to: &xml) }
            }
        },
        LiveProperty(.dav("quota-used-bytes")) { $0.item.isFolder ? .number($0.item.bytes) : nil },
        .text(.dav("quota-available-bytes")) {
            $0.item.isFolder ? $0.availableBytes.map { "\($0)" } : nil
        },
        .text(.ownCloud("id")) { $0.id.text },
        LiveProperty(.ownCloud("fileid")) { .number($0.id.number) },
        .text(XMLName.privateLink) { view in view.linkPrefix.map { "\($0)\(view.id.number)" } },
        LiveProperty(XMLName.sharePermissions) { .number($0.sharePermissions) },
        LiveProperty(XMLName.shareTypes) { DAVProperty.Value.types(of: $0.sharees) },
        LiveProperty(XMLName.sharees) { DAVProperty.Value.list(of: $0.sharees) },
        // When this changes, a desktop client uploads what the server lacks instead of deleting it.
        .text(.ownCloud("data-fingerprint")) { $0.driveCreated.map { "\($0.milliseconds)" } },
        .text(.ownCloud("permissions")) { $0.permissions },
        LiveProperty(.ownCloud("size")) { .number($0.item.bytes) },
        .text(Self.favoriteName) { $0.isFavorite ? "1" : "0" },
        .text(.ownCloud("owner-id")) { $0.owner.text },
        .text(.ownCloud("owner-display-name")) { $0.ownerName ?? $0.owner.text },
        .text(.nextcloud("has-preview")) { $0.item.mayHaveThumbnail ? "true" : "false" },
        // The Android app reports a conflict with its own upload unless these two match.
        .text(.nextcloud("creation_time")) { $0.item.file?.details.createdSeconds.map { "\($0)" } },
        LiveProperty(Self.photoSizeName) {
            guard let media = $0.media, media.fullWidth > 0 else { return nil }
            return .elements { xml in
                xml.element("width", "\(media.fullWidth)")
                xml.element("height", "\(media.fullHeight)")
            }
        },
        LiveProperty(.ownCloud("checksums")) {
            guard let sums = $0.item.file.map({ FileChecksums($0.head).all }), !sums.isEmpty else {
                return nil
            }
            return .elements { $0.element("oc:checksum", sums.joined(separator: " ")) }
        },
    ]

    static let inAllprop = Self.all.filter { $0.isInAllprop }

    private static let supportedLocks = XMLWriter.fragment { xml in
        for isShared in [false, true] {
            xml.element("d:lockentry") { xml in
                xml.element("d:lockscope") { $0.element(isShared ? "d:shared" : "d:exclusive") }
                xml.element("d:locktype") { $0.element("d:write") }
            }
        }
    }

    private static let windowsModified = XMLName(
        "urn:schemas-microsoft-com:", "Win32LastModifiedTime")

    private static let ofAppLocks: [LiveProperty] = AppLock.Property.allCases.map { property in
        LiveProperty.text(property.name) { $0.appLock?.value(of: property) }
    }

    private static let byName: [XMLName: LiveProperty] = Dictionary(
        uniqueKeysWithValues: (Self.all + Self.ofAppLocks).map { ($0.name, $0) })

    static func named(_ name: XMLName) -> LiveProperty? { self.byName[name] }

    /// The properties through which Nextcloud clients and Windows set a file's modification time.
    /// On a folder they are dead properties.
    static let dateNames: Set<XMLName> = [.dav("lastmodified"), Self.windowsModified]
}
