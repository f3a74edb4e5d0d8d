import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// `PROPFIND` and `PROPPATCH` (RFC 4918 §9.1, §9.2).
enum PropertyMethods {
    // MARK: PROPFIND

    private static func isFolder(_ path: DAVPath, _ request: DAVRequest) async throws -> Bool {
        guard case .item(let drive, let item) = path.place else { return true }
        return try await request.find(item, in: drive)?.item.isFolder == true
    }

    static func find(_ request: DAVRequest, _ path: DAVPath) async throws {
        let depth = try request.depth(default: .infinity)
        let quirks = ClientQuirks(request.head)
        let wanted = try await request.selection().without(quirks.unreadableProperty)
        // The depth is ignored for a file (RFC 4918 §10.2).
        if depth == .infinity, try await self.isFolder(path, request) {
            throw DAVProblem(
                .unsupported, "Recursive listings are not supported. Send Depth: 0 or Depth: 1",
                condition: "propfind-finite-depth")
        }
        guard case .item(let drive, let item) = path.place else {
            return try await DriveList.respond(request, wanted, depth)
        }
        var listing = Listing(
            drive: drive, folder: item,
            href: path.base + DAVPath.escaped(item.names.map(\.description)), wanted: wanted,
            hasChildren: depth == .children, request: request)
        listing.mount = path.mount
        if path.isMount { listing.displayName = path.mount?.name.description }
        listing.isSyncRoot = path.isTreeRoot || wanted.includesFingerprint
        if path.isTreeRoot {
            let isPoll = depth == .item && quirks.isSyncEngine
            listing.mounts = try await isPoll ? .polled(by: request) : FoundMounts(request)
        }
        if wanted.includes(LiveProperty.favoriteName) {
            listing.favorites = Set(try await request.favoriteItems())
        }
        if wanted.needsQuota {
            listing.availableBytes = try await self.availableBytes(in: drive, request)
        }
        var response = MultiStatus()
        do { try await listing.add(to: &response) } catch {
            guard DAVProblem(of: error).status == .notFound else { throw error }
            if try await UploadOnlyFolders.handle(request, path, wanted) { return }
            if depth == .children { try await request.checkFolder(ofMissing: item, in: drive) }
            throw error
        }
        try await request.respond(response) { response in
            guard !listing.isAtEnd else { return false }
            try await listing.add(to: &response)
            return true
        }
    }

    /// Returns a drive's free quota in bytes, or the client's value for "unlimited". Returns `nil`
    /// if the user can see only part of the drive.
    static func availableBytes(in drive: BucketName, _ request: DAVRequest) async throws -> Int64? {
        try await self.availableBytes(in: [drive], request)[drive]
    }

    /// Returns the same for several drives.
    static func availableBytes(
        in drives: [BucketName], _ request: DAVRequest
    ) async throws -> [BucketName: Int64] {
        let drives = Set(drives).sorted()
        let usages = try await request.userDrives.answers(
            to: drives.map { DriveQuery($0, for: request.subject) })
        var available: [BucketName: Int64] = [:]
        for case (let drive, let use?) in zip(drives, usages) {
            available[drive] =
                use.row.freeBytes(beside: use.root).map { Int64(clamping: $0) }
                ?? ClientQuirks(request.head).unlimitedQuota
        }
        return available
    }

    // MARK: PROPPATCH

    private enum Patch {
        case set(XMLElement)
        case remove(XMLName)

        var name: XMLName {
            switch self {
            case .set(let property): property.fullName
            case .remove(let name): name
            }
        }

        /// Whether it changes the user's favorites, and not the item.
        var isFavorite: Bool { self.name == LiveProperty.favoriteName }
    }

    /// Applies all changes atomically, or none (RFC 4918 §9.2).
    static func patch(_ request: DAVRequest, _ path: DAVPath) async throws {
        let patches = try self.patches(try await request.document())
        let target = try await request.target(path, withFolder: false)
        guard let located = target.located,
            ClientQuirks(request.head).matches(located, by: target.path)
        else { throw DAVProblem.notFound }
        let item = located.item
        try await request.checkConditions(target)
        let before = EditableProperties(of: item)
        var description = before
        // The patches are tried on a copy, which is stored only if all of them are accepted.
        let refused = Set(patches.filter { !$0.isFavorite && !description.take($0) }.map(\.name))
        var status = Status.ok
        if !refused.isEmpty {
            status = .forbidden
            request.exchange.denial = .partial(.unsupported)
        } else if !description.properties.fits(item) {
            status = .insufficientStorage
        } else if description != before {
            try await self.store(description, on: item, at: target, request)
        } else if !patches.allSatisfy(\.isFavorite),
            try await !request.drive(target.drive).locks(of: target.path).allowsChanging
        {
            // Nothing changes, so no command checks the locks, but the client must still see one.
            throw DAVProblem(DriveRefusal.locked)
        }
        if status == .ok, let patch = patches.last(where: \.isFavorite) {
            try await self.setFavorite(DriveItem(item.number, in: target.drive), patch, request)
        }
        var response = MultiStatus()
        // The properties at fault get the error, and all others 424 (RFC 4918 §9.2.1).
        let isRefused = { (patch: Patch) in
            status != .ok && (refused.isEmpty || refused.contains(patch.name))
        }
        let others = status == .ok ? Status.ok : .failedDependency
        response.add(
            path.base + DAVPath.escaped(target.path.names.map(\.description)),
            [
                (status, patches.filter(isRefused).map { DAVProperty($0.name) }),
                (others, patches.filter { !isRefused($0) }.map { DAVProperty($0.name) }),
            ])
        try await request.respond(response)
    }

    private static func setFavorite(
        _ item: DriveItem, _ patch: Patch, _ request: DAVRequest
    ) async throws {
        guard case .set(let property) = patch, ["1", "true"].contains(property.text) else {
            return try await request.favorites.remove(item)
        }
        guard try await request.favorites.add(item) else {
            throw DAVProblem(.insufficientStorage, "Too many favorites")
        }
    }

    /// The properties of an item that clients can change.
    private struct EditableProperties: Equatable {
        private let isFolder: Bool
        private let checksums: [String]
        private(set) var properties: DeadProperties
        private(set) var modifiedNanoseconds: Int64?

        init(of item: Item) {
            self.isFolder = item.isFolder
            self.checksums = item.file.map { FileChecksums($0.head).all } ?? []
            self.properties = DeadProperties(of: item)
            self.modifiedNanoseconds = item.file?.details.modifiedNanoseconds
        }

        /// Applies a patch. Returns `false` if the property is protected or the value is invalid.
        mutating func take(_ patch: Patch) -> Bool {
            // rclone repeats a file's checksum when it sets the modification time.
            if case .set(let sums) = patch, patch.name == .ownCloud("checksums") {
                return !sums.children.isEmpty
                    && sums.children.allSatisfy { self.checksums.contains($0.text) }
            }
            let isDate = LiveProperty.dateNames.contains(patch.name)
            guard isDate || LiveProperty.named(patch.name) == nil else { return false }
            switch patch {
            case .set(let property) where isDate && !self.isFolder:
                guard property.text.utf8.count <= CatalogLimits.userMetadataBytes else {
                    return false
                }
                let words = property.text.split(whereSeparator: \.isWhitespace)
                guard let time = Self.nanoseconds(words.joined(separator: " ")) else {
                    return false
                }
                self.modifiedNanoseconds = time
            case .set(let property): self.properties.set(property)
            case .remove(let name): self.properties.remove(name)
            }
            return true
        }

        /// Parses an HTTP date or Unix seconds.
        private static func nanoseconds(_ text: String) -> Int64? {
            let date = HTTPDate.parse(Array(text.utf8)[...])
            return (date.map { Double($0.milliseconds / 1_000) } ?? Double(text))
                .flatMap(FileMethods.nanoseconds)
        }
    }

    private static func store(
        _ description: EditableProperties, on item: Item, at target: DAVTarget,
        _ request: DAVRequest
    ) async throws {
        // All properties are written back together. Without the precondition, that would undo a
        // change that another client has made since they were read.
        let precondition = ItemPrecondition.revision(item.revision)
        guard let file = item.file else {
            try await request.drive(target.drive).setProperties(
                description.properties.bytes, of: target.path, precondition: precondition)
            return
        }
        var attributes = file.head.attributes
        attributes.metadata = description.properties.headers(beside: attributes.metadata)
        try await request.drive(target.drive).setMetadata(
            attributes, modifiedNanoseconds: description.modifiedNanoseconds, of: target.path,
            precondition: precondition)
    }

    private static func patches(_ document: XMLElement?) throws -> [Patch] {
        guard let document, document.fullName == .dav("propertyupdate") else {
            throw DAVProblem.malformed("The request body must be a propertyupdate element")
        }
        var patches: [Patch] = []
        for change in document.children {
            let properties = change.first(.dav("prop"))?.children ?? []
            if change.fullName == .dav("set") { patches += properties.map { .set($0) } }
            if change.fullName == .dav("remove") {
                patches += properties.map { .remove($0.fullName) }
            }
        }
        guard try !PropertySelection.distinct(patches.map(\.name)).isEmpty else {
            throw DAVProblem.malformed("propertyupdate must set or remove a property")
        }
        return patches
    }
}

extension DAVRequest {
    fileprivate var favorites: UserFavorites { get throws { UserFavorites(try self.userDrives) } }

    /// Returns the user's favorites, including those that they can no longer see.
    package func favoriteItems() async throws -> [DriveItem] {
        try await self.favorites.items()
    }
}
