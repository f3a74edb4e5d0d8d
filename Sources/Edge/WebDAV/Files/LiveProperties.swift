import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// An item with everything that its properties are made of.
struct ItemView {
    let item: Item
    let id: SyncID
    let owner: OwnerID
    let role: DriveRole
    /// What the item is in, if that is no drive of the user.
    let mount: MountedItem?
    let locks: [ActiveLock]
    /// How many bytes the drive has left; nil: it has no limit, or nobody has asked. Some clients need a negative number
    /// then.
    let roomBytes: Int64?
    /// What clients show; nil: the name of the item.
    var displayName: String?
    /// That of the root of a tree with mounts; nil: that of the item.
    var tag: String?
    /// The modification time to send; nil: that of the item.
    var modified: Timestamp?

    var isTop: Bool { self.item.number == .root }
    private var isMount: Bool {
        self.mount.map { $0.item.number == self.item.number } ?? false
    }

    /// What the user may do, in the letters of sync clients: read, delete, rename, move, write, create files and
    /// folders, share. `S` is for what others share, and `M` for drives of teams, before which some clients ask the
    /// user whether to download them.
    var permissions: String {
        var letters =
            switch self.mount?.origin {
            case nil: ""
            case .share, .teamShare: "S"
            case .teamDrive: "M"
            }
        if self.role == .manager { letters += "R" }
        // Those who only add files see nothing of them.
        guard self.role >= .viewer else { return letters }
        letters += "G"
        if let mount, self.isMount {
            // A user can rename a mount for themselves, and doesn't need to keep it. In the top folder, desktop
            // clients rename only what they may move. Of the rest they move the content, out of its drive.
            letters += mount.origin == .share ? "DNV" : "NV"
        } else if self.role >= .editor, !self.isTop {
            letters += "DNV"
        }
        guard self.role >= .editor else { return letters }
        return letters + (self.item.isFolder ? "CK" : "W")
    }
}

/// A property that the server makes (RFC 4918 §15; the sync clients' own).
struct LiveProperty: Sendable {
    let name: XMLName
    /// Whether a client gets it without asking for it by name.
    let isUsual: Bool
    /// The value as XML; nil where the item has no such property.
    let value: @Sendable (ItemView) -> String?

    private init(
        _ space: String, _ name: String, isUsual: Bool = false,
        _ value: @escaping @Sendable (ItemView) -> String?
    ) {
        self.name = XMLName(space, name)
        self.isUsual = isUsual
        self.value = value
    }

    private init(
        _ name: String, isUsual: Bool = false, _ value: @escaping @Sendable (ItemView) -> String?
    ) {
        self.init("DAV:", name, isUsual: isUsual, value)
    }

    static let all: [LiveProperty] = [
        LiveProperty("resourcetype", isUsual: true) {
            $0.item.isFolder ? "<d:collection/>" : ""
        },
        LiveProperty("displayname", isUsual: true) {
            ($0.displayName ?? ($0.isTop ? $0.id.drive.text : $0.item.name.description))
                .escapedForXML
        },
        LiveProperty("getcontentlength", isUsual: true) {
            $0.item.isFolder ? nil : "\($0.item.bytes)"
        },
        LiveProperty("getcontenttype", isUsual: true) { $0.item.mediaType?.escapedForXML },
        LiveProperty("getetag", isUsual: true) { "&quot;\($0.tag ?? $0.item.davTag)&quot;" },
        LiveProperty("getlastmodified", isUsual: true) {
            HTTPDate.text($0.modified ?? $0.item.modified)
        },
        LiveProperty("lastmodified") { $0.item.isFolder ? nil : HTTPDate.text($0.item.modified) },
        LiveProperty(XMLName.microsoft, "Win32LastModifiedTime") {
            $0.item.isFolder ? nil : HTTPDate.text($0.item.modified)
        },
        LiveProperty("creationdate", isUsual: true) { ISOTime.textInSeconds($0.item.created) },
        LiveProperty("supportedlock", isUsual: true) { _ in
            ["exclusive", "shared"].map {
                "<d:lockentry><d:lockscope><d:\($0)/></d:lockscope><d:locktype><d:write/>"
                    + "</d:locktype></d:lockentry>"
            }.joined()
        },
        LiveProperty("lockdiscovery", isUsual: true) {
            $0.locks.map(\.xml).joined()
        },
        // RFC 4331
        LiveProperty("quota-used-bytes") { $0.item.isFolder ? "\($0.item.bytes)" : nil },
        LiveProperty("quota-available-bytes") {
            $0.item.isFolder ? $0.roomBytes.map { "\($0)" } : nil
        },
        LiveProperty(XMLName.ownCloud, "id") { $0.id.text },
        LiveProperty(XMLName.ownCloud, "fileid") { "\($0.id.number)" },
        LiveProperty(XMLName.ownCloud, "permissions") { $0.permissions },
        LiveProperty(XMLName.ownCloud, "size") { "\($0.item.bytes)" },
        LiveProperty(XMLName.ownCloud, "owner-id") { $0.owner.text.escapedForXML },
        LiveProperty(XMLName.ownCloud, "owner-display-name") { $0.owner.text.escapedForXML },
        LiveProperty(XMLName.nextcloud, "has-preview") {
            $0.item.mayHaveThumbnail ? "true" : "false"
        },
        LiveProperty(XMLName.ownCloud, "checksums") {
            guard let sums = $0.item.file.map({ FileChecksums($0.head).all }), !sums.isEmpty else {
                return nil
            }
            return "<oc:checksum>\(sums.joined(separator: " "))</oc:checksum>"
        },
    ]

    private static let byName = Dictionary(
        uniqueKeysWithValues: Self.all.map { ($0.name, $0) })

    static func named(_ name: XMLName) -> LiveProperty? { self.byName[name] }

    /// By which clients set the date of a file: those for Nextcloud, and Windows. A folder keeps them like any others.
    static let dateNames: Set<XMLName> = [
        .dav("lastmodified"), XMLName(XMLName.microsoft, "Win32LastModifiedTime"),
    ]

    static let quotaNames: Set<XMLName> = [.dav("quota-available-bytes")]
}
