import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives

/// An authenticated WebDAV request, with the state needed to serve it.
///
/// Methods throw an error, which becomes the error response, if the request is malformed or
/// the drive refuses it or is unavailable.
package struct DAVRequest: DriveRequest {
    package let exchange: APIExchange
    package let drives: DriveAccess
    package let mounts: Mounts
    package let directory: UserDirectory
    private let selections: SelectionCache
    package let signedIn: SessionUser
    /// The identity that drives check permissions against.
    package let subject: Subject
    /// Creates the hooks for a sync client in a drive, or is `nil` for other clients.
    package var makeDevice: ((DAVRequest, BucketName) -> any SyncDevice)?

    init(
        _ exchange: APIExchange, _ user: Authorized<SessionUser>, _ mounts: Mounts,
        _ directory: UserDirectory, _ selections: SelectionCache
    ) {
        let signedIn = user.holder
        self.exchange = exchange
        self.drives = user.drives
        self.mounts = mounts.under(user.drives)
        self.directory = directory
        self.selections = selections
        self.signedIn = signedIn
        var subject = signedIn.subject(at: exchange.clientAddress)
        let tokens = exchange.head.ifText.flatMap(IfHeader.init)?.tokens ?? []
        subject.lockTokens = Array(
            tokens.compactMap { LockToken(uri: $0) }.prefix(CatalogLimits.lockTokensPerRequest))
        self.subject = subject
    }

    package var head: RequestHead { self.exchange.head }
    package var user: UserName { self.signedIn.user.name }

    /// Returns the client's hooks for a drive, or `nil` unless it is a sync client.
    package func device(in drive: BucketName) -> (any SyncDevice)? { self.makeDevice?(self, drive) }

    /// Lets a sync client's hooks prepare for a file at `target`. Returns the target's new state.
    package func prepareForFile(at target: DAVTarget) async throws -> DAVTarget {
        guard target.item?.isFolder == true else { return target }
        return try await self.device(in: target.drive)?.prepareForFile(at: target) ?? target
    }

    // MARK: Lookup

    /// Resolves a percent-encoded URL path, following mounts into other drives.
    ///
    /// - Throws: Status 400 or 404 for an invalid path, or an error from `ClientQuirks.checkMount`.
    package func locate(_ path: ArraySlice<UInt8>) async throws -> DAVPath {
        try await self.locate(segments: DAVPath.segments(of: path))
    }

    /// Resolves a URL path that is already decoded.
    ///
    /// - Parameter isTarget: Whether this is the request's own URL. An inline `SmallUpload` then
    ///   skips checking that a mounted item still exists, because its command does.
    package func locate(segments: [String], isTarget: Bool = false) async throws -> DAVPath {
        let place = try await self.locate(
            ignoringMountCase: segments,
            trustsMounts: isTarget && SmallUpload(self.head)?.isInline == true)
        if place.mount != nil {
            try ClientQuirks(self.head).checkMount(of: place, for: self.head.method)
        }
        return place
    }

    /// Resolves a decoded URL path, matching the name of a mount regardless of case.
    func locate(
        ignoringMountCase segments: [String], trustsMounts: @autoclosure () -> Bool = false
    ) async throws -> DAVPath {
        let path = try DAVPath(segments: segments, for: self.user)
        guard path.isInTree, !path.names.isEmpty else { return path }
        var inside = path.entering(try await self.listMounts(bypassCache: false))
        // Another edge may just have listed a mount that isn't in this one's cache yet.
        // Bypass the cache only if the name could be a mount's, which has its owner in parentheses,
        // and isn't that of one of the user's own items.
        if inside.mount == nil, let name = path.treeName, MountedItem.mayHave(name),
            try await self.find(ItemPath([name]), in: self.user.drive) == nil
        {
            inside = path.entering(try await self.listMounts(bypassCache: true))
        }
        guard let item = inside.mount?.item else { return path }
        if inside.treeName == inside.mount?.name, trustsMounts() { return inside }
        // Once a shared item is gone, its name is free for one of the user's own.
        let isThere = try await self.find(ItemPath(from: item.number), in: item.drive) != nil
        return isThere ? inside : path
    }

    private func listMounts(bypassCache: Bool) async throws -> [MountedItem] {
        try await self.mounts.list(
            of: self.subject, bypassCache: bypassCache, deadline: self.deadline
        ).items
    }

    /// Returns the ID by which this user's sync clients know an item.
    package func syncID(of item: Item, in drive: BucketName) -> SyncID {
        SyncID(item.number, in: drive, isOwn: drive == self.user.drive)
    }

    /// Looks up an item. Returns `nil` if it doesn't exist, is hidden from the user, or is in the
    /// trash.
    package func find(
        _ path: ItemPath, in drive: BucketName, withBytes: Bool = false
    ) async throws -> FoundItem? {
        do {
            let found = try await self.drive(drive).find(path, withBytes: withBytes)
            return found.located.isPresent ? found : nil
        } catch DriveRefusal.noSuchItem, DriveRefusal.noSuchDrive {
            return nil
        }
    }

    /// Returns the display name of an item's owner, or `nil` unless the client asks for it.
    package func ownerName(of item: LocatedItem, for wanted: PropertySelection) async -> String? {
        guard wanted.includes(.ownCloud("owner-display-name")), let name = UserName(item.owner.text)
        else { return nil }
        return await self.directory.displayName(of: name)
    }

    /// Returns whether the user may create links as a team's editor, if a property depends on that.
    package func allowsMemberLink(
        to item: LocatedItem, in drive: BucketName, for wanted: PropertySelection
    ) async throws -> Bool {
        guard wanted.needsPermissions else { return false }
        do {
            return try await self.mounts.allowsMemberLink(
                to: item, in: drive, by: self.subject, deadline: self.deadline)
        } catch is DriveRefusal {
            // The drive has just been deleted. A 404 would apply to the user's whole tree.
            return false
        }
    }

    // MARK: Headers and body

    /// The value of `Overwrite` (RFC 4918 §10.6), or `nil` if the header is absent.
    package var overwrites: Bool? {
        self.head.headers.text("overwrite").map { $0.uppercased() != "F" }
    }

    /// `Depth` (RFC 4918 §10.2).
    package enum Depth: String {
        case item = "0"
        case children = "1"
        case infinity
    }

    package func depth(default fallback: Depth) throws -> Depth {
        guard let text = self.head.headers.nonEmptyText("depth") else { return fallback }
        guard let depth = Depth(rawValue: text.lowercased()) else {
            throw DAVProblem.malformed("Depth must be 0, 1 or infinity")
        }
        return depth
    }

    /// The limit of the elements in an XML body.
    private static let elementLimit = 1_000
    /// The limit of a body that is read as a whole.
    private static let maxBodyBytes = 256 << 10

    /// Reads the whole body of a request that isn't a large upload.
    func body() async throws -> [UInt8] {
        try await self.exchange.collectBody(limitBytes: Self.maxBodyBytes)
    }

    /// Reads the body as XML. Returns `nil` if it is empty.
    ///
    /// - Throws: Status 400 if it is malformed or too large.
    package func document() async throws -> XMLElement? {
        try await self.document(in: self.body())
    }

    /// Reads the body of a PROPFIND, and throws as `document` and `PropertySelection` do.
    package func selection() async throws -> PropertySelection {
        let bytes = try await self.body()
        return try await self.selections.selection(for: bytes) {
            try PropertySelection(try await self.document(in: bytes))
        }
    }

    private func document(in bytes: [UInt8]) async throws -> XMLElement? {
        guard !bytes.isEmpty else { return nil }
        try await self.exchange.memory.reserve(
            forDocumentOf: bytes.count, growth: RequestMemory.xmlGrowth)
        do { return try XMLElement.read(bytes, elementLimit: Self.elementLimit) } catch {
            throw DAVProblem.malformed("The request body is not well-formed XML: \(error)")
        }
    }

    // MARK: Response

    package func respond(
        _ status: Status, extend: (inout HeaderBlock) -> Void = { _ in }, body: [UInt8] = []
    ) async {
        var headers = self.exchange.makeHeaders()
        extend(&headers)
        if !body.isEmpty { headers.addChecked("Content-Type", XMLWriter.contentType) }
        await self.exchange.respond(status, headers, body: body)
    }
}

extension Item {
    /// The item's ETag in WebDAV, without quotes.
    ///
    /// A folder's ETag changes with anything below it. A file's changes with its version and
    /// modification time, but not when it moves: sync clients keep the ETag of a file that they
    /// rename, and would mistake a new one for an edit.
    package var davETag: String { self.stamp?.etag ?? "\(self.number)-\(self.change)" }
}

extension LocatedItem {
    /// The numbers of the visible folders above the item from the top down, followed by its own.
    package var ancestors: [ItemNumber] {
        guard self.item.number != self.top else { return [self.top] }
        return [self.top] + self.folders.map(\.number) + [self.item.number]
    }
}
