import APIDocuments
import HTTPSyntax
import Primitives

/// A folder in a drive, as a sync client sees it: items are addressed by number, and every write is
/// conditional.
///
/// All methods fail over between edges and can be cancelled.
@Memberwise package struct RemoteFolder: Sendable {
    /// How many versions without a stored hash the server is asked to read.
    private static let maxHashedVersions = 3

    package let client: FileClient
    /// The drive's name as it appears in item IDs.
    package let drive: String
    /// The folder's item number.
    package let number: UInt64
    /// An opaque token that changes when the drive is restored from a backup, or marked as
    /// restored. A write that sends an outdated one is refused with `drive-restored`.
    package let restoreGeneration: String
    /// The maximum number of items to request per page.
    package var pageItems = 5_000
    /// If set, listings and changes are only as fresh as the first request that used it.
    package var snapshot: PassSnapshot?

    /// Looks up a folder.
    ///
    /// - Parameters:
    ///   - path: A drive's name, a folder's ID or a mount's name, and optionally a path below it.
    ///   - createsMissing: Whether to create the folder and its ancestors if they don't exist.
    /// - Throws: `.noSuchDrive`, or `.refused` if the folder is missing, in the trash, or a file.
    package static func open(
        _ path: String, createsMissing: Bool, client: FileClient
    ) async throws(FileClientError) -> RemoteFolder {
        let api = DriveClient(edges: client.edges)
        let resolved = try await Self.resolvingMount(in: path, api)
        let file: FileDocument
        do { file = try await api.existing(resolved) } catch {
            guard createsMissing, error.isNotFound else { throw error }
            // Another device, or an attempt whose response was lost, may have just created it.
            let call = API.createFolder(body: .init(path: resolved, parents: true), about: path)
            try await api.send(call, accepting: [.conflict])
            file = try await api.existing(resolved)
        }
        guard file.isFolder else {
            let refusal = EdgeRefusal(status: 409, code: "wrong-kind", message: "Not a folder")
            throw .refused(refusal, subject: path)
        }
        guard !file.isDeleted else { throw .inTrash(path) }
        let feed = try await api.fetch(API.listChanges(query: [("folder", file.id)], about: path))
        guard let drive = DrivePath(file.id).drive, let number = RemoteItem.number(in: file.id)
        else { throw .malformedResponse(subject: path) }
        return RemoteFolder(
            client: client, drive: drive, number: number, restoreGeneration: feed.restoreGeneration)
    }

    /// Replaces a mount's name at the start of a path with its ID.
    private static func resolvingMount(
        in path: String, _ api: DriveClient
    ) async throws(FileClientError) -> String {
        let words = path.splitBytes(separator: "/").map(String.init)
        // Unlike IDs and the names of drives, a mount's name has its owner in parentheses.
        guard let name = words.first, name.utf8.contains(UInt8(ascii: "(")) else { return path }
        let list = try await api.fetch(API.listMounts(about: path))
        let mount = list.mounts.first { FoldedName.of($0.name) == FoldedName.of(name) }
        guard let id = mount?.id else { throw .noSuchDrive(path: path) }
        return ([id] + words.dropFirst()).joined(separator: "/")
    }

    /// Returns the names of the user's accepted shares and team drives by ID, and the IDs of the
    /// shares that were revoked.
    package static func shares(
        of client: FileClient
    ) async throws(FileClientError) -> (names: [String: String], revoked: [String]) {
        let list = try await client.objects.drives.fetch(API.listMounts(about: "shared folders"))
        return (
            Dictionary(list.mounts.map { ($0.id, $0.name) }) { first, _ in first }, list.revoked
        )
    }

    /// Returns whether the user has lost the folder because a share was revoked. If it may be
    /// missing for another reason, such as a deleted team or a restore, the result is `false`.
    package func isRevoked() async throws(FileClientError) -> Bool {
        let id = self.id(self.number)
        do {
            _ = try await self.get(API.listChanges, query: [("folder", id)])
            return false
        } catch {
            guard case .refused = error else { throw error }
            guard error.isNotFound else { return false }
        }
        // A session that is limited to a folder may not list mounts.
        let response = try await self.api.send(
            API.listMounts(query: [("folder", id)], about: id), accepting: [.forbidden])
        guard response.head.status.isSuccess else { return false }
        let list = try response.document(of: API.listMounts)
        let (revoked, current) = (
            list.revoked, list.mounts.map(\.id) + list.hidden + [list.ownDrive]
        )
        // The folder may be below the revoked one.
        let isInDrive = { (id: String) in DrivePath(id).drive == self.drive }
        return revoked.contains(id)
            || (revoked.contains(where: isInDrive) && !current.contains(where: isInDrive))
    }

    /// Whether a change may still be on its way to the drive although its request has ended.
    package var needsFence: Bool { self.client.edges.fence.isDue }

    /// Whether another client uses the same writer number, as a clone of this machine does. Its
    /// fence has cancelled all changes that this client has sent.
    package var isWriterShared: Bool { self.client.edges.fence.isTakenOver }

    /// Makes the drive refuse all changes that `writer` has sent so far and that it hasn't applied
    /// yet, including those of earlier processes. The change feed then has the outcome of each.
    ///
    /// A client can fence for only one folder. A change that is in progress fails with `fenced`.
    ///
    /// - Parameter writer: A random number that the caller keeps across restarts.
    package func fence(writer: UInt64) async throws(FileClientError) {
        let (fence, id) = (self.client.edges.fence, self.id(self.number))
        // A request that fails from now on may have been sent too late for this fence.
        fence.hasUnknownOutcome = false
        // Mark the current token as one that this client is replacing. The drive refuses it as soon
        // as it grants the new one, even if that response is late or lost. Without the mark, such a
        // refusal would look like the fence of a clone (`isWriterShared`).
        fence.retire()
        do {
            fence.token = try await self.api.fetch(API.createFence(id, "\(writer)", about: id))
                .token
        } catch {
            fence.hasUnknownOutcome = true
            throw error
        }
    }

    /// Returns a file's current version and up to 1,000 older ones, newest first, each with its
    /// content hash if the server has it. It computes a few missing ones in search of `wanted`.
    /// Damaged and unchecked versions are left out, since their hashes may be false, and so are
    /// those that virus scanning withholds.
    package func contentHashes(
        ofVersionsOf file: UInt64, wanted: [UInt8]? = nil
    ) async throws(FileClientError) -> [(version: String, hash: [UInt8]?)] {
        let id = self.id(file)
        let current = try await self.get(API.getFile, id)
        let older = try await self.get(API.listVersions, id)
        var versions = older.elements.filter {
            $0.damaged != true && $0.unchecked != true && $0.scan?.readable != false
        }
        .map { (id: $0.versionID, hash: $0.contentHash) }
        // It may have been replaced between the two requests.
        if let version = current.version, current.hasTrustedHash,
            !versions.contains(where: { $0.id == version })
        {
            versions.insert((version, current.contentHash), at: 0)
        }
        var hashes = versions.map { (version: $0.id, hash: $0.hash.flatMap { Hex.decode($0) }) }
        let unhashed = hashes.indices.filter { hashes[$0].hash == nil }
        for index in unhashed.prefix(Self.maxHashedVersions)
        where !hashes[..<index].contains(where: { $0.hash == wanted }) && wanted != nil {
            // A damaged or expired version must not keep the caller from seeing the others.
            do {
                let blocks = try await self.hashes(of: file, version: versions[index].id)
                hashes[index].hash = blocks.contentHash
            } catch { if Task.isCancelled { throw error } }
        }
        return hashes
    }

    /// Returns the version of a save with this content hash that a later save has replaced, or
    /// `nil` if there was none. Its content is gone, but the file's editors have continued from it.
    func replacedSave(of file: UInt64, hash: [UInt8]) async throws(FileClientError) -> String? {
        let id = self.id(file)
        do {
            let call = API.getReplacedSave(id, Hex.encode(hash), about: id)
            return try await self.api.fetch(call).versionID
        } catch {
            guard case .refused(let refusal, _) = error, refusal.status == 404 else { throw error }
            return nil
        }
    }

    /// Returns `contentHashes`, including the replaced saves that a sync client knows of.
    ///
    /// The client looks only at what is newer than its base. If the base were missing, an old
    /// version to which the user has just gone back would seem to be on the server already.
    ///
    /// - Parameters:
    ///   - ours: The hash of the local content.
    ///   - base: The hash of the content that was synced last.
    ///   - baseVersions: The versions that unconfirmed uploads were meant to overwrite.
    package func history(
        of file: UInt64, ours: [UInt8]?, base: [UInt8]?, baseVersions: [String] = []
    ) async throws(FileClientError) -> [(version: String, hash: [UInt8]?)] {
        var versions = try await self.contentHashes(ofVersionsOf: file, wanted: ours)
        func insert(_ version: String, _ hash: [UInt8]?) {
            guard let number = UInt128(version, radix: 16),
                !versions.contains(where: { $0.version == version })
            else { return }
            // Version IDs are hexadecimal numbers, and the list is kept newest, or largest, first.
            let older = versions.firstIndex { (UInt128($0.version, radix: 16) ?? 0) < number }
            versions.insert((version, hash), at: older ?? versions.count)
        }
        for case let hash? in [base, ours] {
            if let version = try await self.replacedSave(of: file, hash: hash) {
                insert(version, hash)
            }
            // Replaced saves are remembered for longer than versions. If the base is gone, ours
            // may be older than it.
            guard versions.contains(where: { $0.hash == hash }) else { break }
        }
        // The client looks for an unconfirmed upload only among the versions newer than the one
        // that it was meant to overwrite. If that one were missing here, an older version with the
        // same content would pass for the upload. Its ID marks the position; its hash is unknown.
        for version in baseVersions { insert(version, nil) }
        return versions
    }

    /// Requests a JSON document, unless the drive has another restore generation.
    func get<Document: JSONConvertible>(
        _ endpoint: Endpoint<Void, Document>, _ segments: String..., query: [(String, String)] = []
    ) async throws(FileClientError) -> Document {
        let query = query + [("restore_generation", self.restoreGeneration)]
        let request = endpoint.request(segments, query: query, about: self.id(self.number))
        return try await self.api.fetch(EndpointCall(request: request))
    }

    var malformedResponse: FileClientError { .malformedResponse(subject: self.id(self.number)) }

    var api: DriveClient { DriveClient(edges: self.client.edges) }

    /// Returns the API's ID of an item in the drive, such as `ada:1k9x`.
    package func id(_ number: UInt64) -> String { "\(self.drive):\(String(number, radix: 36))" }
}

extension FileClientError {
    /// Whether an edge has answered that an item doesn't exist or isn't accessible.
    package var isNotFound: Bool {
        if case .refused(let refusal, _) = self { refusal.code == "no-such-file" } else { false }
    }

    static func inTrash(_ subject: String) -> Self {
        .refused(
            EdgeRefusal(status: 404, code: "no-such-file", message: "The folder is in the trash"),
            subject: subject)
    }
}
