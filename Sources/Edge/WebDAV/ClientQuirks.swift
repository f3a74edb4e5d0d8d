import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// Workarounds for particular WebDAV clients, selected by `User-Agent`.
package struct ClientQuirks {
    /// Whether this is an ownCloud or Nextcloud desktop client. These send the ETag of every file
    /// that they replace, so an upload or move without a condition expects the destination to be
    /// new.
    package let isDesktopSync: Bool
    /// Whether a WebDAV request is from the desktop client's virtual files on macOS. Unlike the
    /// sync engine, the File Provider has no sync runs, and often replaces files without an ETag.
    package let isFileProvider: Bool
    /// Whether this is an app for Android. It parses a share's ID into 31 bits, and names a version
    /// by its time.
    package let isAndroid: Bool
    /// Whether the client treats names that differ only in case as the same file.
    let isCaseInsensitive: Bool
    /// Whether the client may compare its uploads by SHA-1 or MD5 later, as those of Nextcloud and
    /// ownCloud, and rclone do. Under another name, they still send one of ownCloud's headers.
    let comparesHashes: Bool

    /// A property to omit. ownCloud for Android expects a number in `creationdate`, and shows no
    /// folder that has a date there.
    let unreadableProperty: XMLName?
    /// The value that the client expects for an unlimited quota, or `nil` to omit the property as
    /// in RFC 4331.
    let unlimitedQuota: Int64?

    package init(_ head: RequestHead) {
        let agent = head.userAgentBytes ?? []
        self.isAndroid = agent.has("Android") || agent.has("-android/")
        let isOwnCloudPhone = agent.has("ownCloud-android/")
        self.unreadableProperty = isOwnCloudPhone ? .dav("creationdate") : nil
        self.unlimitedQuota = isOwnCloudPhone ? -3 : nil
        let isExtension = agent.begins("Nextcloud-macOS/")
        let isDesktop = isExtension || agent.has("mirall/")
        self.isDesktopSync = isDesktop
        // Both have the same User-Agent. Only the File Provider sends the first header, and only
        // the sync engine the second, though a proxy may add it.
        self.isFileProvider =
            isDesktop && (isExtension || agent.has("(Macintosh"))
            && (head.headers.contains("ocs-apirequest") || !head.headers.contains("x-request-id"))
        self.comparesHashes =
            isDesktop || agent.has("rclone") || agent.has("Nextcloud") || agent.has("ownCloud")
            || head.headers.contains("x-oc-mtime") || head.headers.contains("oc-checksum")
        self.isCaseInsensitive =
            agent.begins("Microsoft-WebDAV") || agent.begins("Microsoft Office")
            || agent.begins("WebDAVFS") || agent.begins("WebDAVLib")
    }

    /// Whether this is a desktop client that mirrors folders in sync runs.
    package var isSyncEngine: Bool { self.isDesktopSync && !self.isFileProvider }

    /// Returns whether a client that requests `path` means this item.
    ///
    /// Most clients treat `a` and `A` as different files. They would mistake one for a copy of the
    /// other, and delete it.
    package func matches(_ item: LocatedItem, by path: ItemPath) -> Bool {
        self.isCaseInsensitive || item.isNamed(as: path)
    }

    /// Returns whether the client may delete the item through this spelling of its path.
    ///
    /// This is stricter than `matches`, which accepts another Unicode normalization. A client that
    /// deletes an old spelling still has the file under the new one, so the file must stay.
    func mayDelete(_ item: LocatedItem, by path: ItemPath) -> Bool {
        self.isCaseInsensitive || item.isSpelled(as: path)
    }

    /// Clamps a modification time. Desktop clients reject files from before 1970 or after 2106.
    func time(_ time: Timestamp) -> Timestamp {
        guard self.isDesktopSync else { return time }
        return Timestamp(
            milliseconds: min(max(time.milliseconds, 1_000), Int64(UInt32.max - 1) * 1_000))
    }

    /// Throws if the name of the existing item differs only in case or Unicode normalization, and
    /// the client treats the two as different files.
    func checkCaseConflict(at target: DAVTarget) throws {
        guard let asked = target.path.names.last, let present = target.item?.name else { return }
        try self.checkCaseConflict(asked, of: present)
    }

    /// Throws if the path names a mount in a different case. The client then means one of the
    /// user's own folders, whose files must not end up in another drive.
    func checkMount(of path: DAVPath, for method: Method) throws {
        guard let present = path.mount?.name, let asked = path.treeName,
            self.distinguishes(asked, present)
        else { return }
        guard [.get, .head, Method("PROPFIND")].contains(method) else {
            return try self.checkCaseConflict(asked, of: present)
        }
        throw self.isSyncEngine ? DAVProblem.moved : DAVProblem.notFound
    }

    private func distinguishes(_ one: ItemName, _ other: ItemName) -> Bool {
        guard !self.isCaseInsensitive else { return false }
        // Two Unicode normalizations are different names on Linux, but the same name on macOS.
        return self.isSyncEngine ? one.utf8 != other.utf8 : one.description != other.description
    }

    private func checkCaseConflict(_ asked: ItemName, of present: ItemName) throws {
        guard self.distinguishes(asked, present) else { return }
        // After any status but 423, desktop clients postpone deleting folders until the user has
        // renamed the file.
        throw DAVProblem(
            self.isDesktopSync ? .locked : .conflict,
            "The folder already contains \(present), which differs only in case or Unicode "
                + "normalization. Choose another name")
    }
}

/// Searches that allocate nothing, since a request makes dozens.
extension ArraySlice<UInt8> {
    fileprivate func has(_ word: StaticString) -> Bool {
        let word = UnsafeBufferPointer(start: word.utf8Start, count: word.utf8CodeUnitCount)
        return self.withUnsafeBufferPointer { bytes in
            bytes.indices.contains { bytes[$0] == word[0] && bytes[$0...].starts(with: word) }
        }
    }

    fileprivate func begins(_ word: StaticString) -> Bool {
        self.prefix(word.utf8CodeUnitCount).has(word)
    }
}

extension DAVRequest {
    /// The largest chunk that desktop clients send by default, rounded up.
    private static let maxDiscardedBytes: UInt64 = 1 << 30

    /// Runs `receive`, and discards the rest of a desktop client's body if it throws. These clients
    /// read no response while they send, and end the whole sync if the connection closes.
    package func discardingRefusedBody(_ receive: () async throws -> Void) async throws {
        do { try await receive() } catch {
            if ClientQuirks(self.head).isDesktopSync, !self.head.headers.contains("expect"),
                self.head.contentLength ?? .max <= Self.maxDiscardedBytes
            {
                let body = ExchangeBody(self.exchange, limitBytes: Self.maxDiscardedBytes)
                while let bytes = try? await body.next(upTo: 256 << 10), !bytes.isEmpty {}
            }
            throw error
        }
    }

    var hasConditions: Bool {
        Conditions(self.head.headers)?.isEmpty == false || self.head.ifText != nil
    }

    /// Returns the precondition to enforce when the change is committed.
    func precondition(of target: DAVTarget) -> ItemPrecondition {
        self.hasConditions ? target.precondition : .none
    }

    /// Throws 412 if a desktop client lists an item whose parent is missing. The item may have
    /// moved with its parent; after a 404, the client would skip it and miss its changes.
    func checkFolder(ofMissing item: ItemPath, in drive: BucketName) async throws {
        let quirks = ClientQuirks(self.head)
        guard quirks.isSyncEngine, !item.names.isEmpty else { return }
        let path = ItemPath(from: item.start, item.names.dropLast())
        guard let folder = try await self.find(path, in: drive),
            quirks.matches(folder.located, by: path)
        else { throw DAVProblem.moved }
    }

    /// Returns the precondition for writing a file's content.
    ///
    /// - Parameter sums: The checksums of the new content.
    /// - Throws: Status 412, 409 or 423 if the write would replace a file unknown to the client.
    package func precondition(
        forBytesAt target: DAVTarget, _ sums: DeclaredChecksums? = nil
    ) throws -> ItemPrecondition {
        guard !self.hasConditions else { return target.precondition }
        let quirks = ClientQuirks(self.head)
        try quirks.checkCaseConflict(at: target)
        guard quirks.isDesktopSync else { return .none }
        guard let file = target.item?.file else { return .absent }
        // Allow a retry by a client that missed the response.
        let sha1: [UInt8]? = sums?.values[.sha1]
        let isRepeated = file.head.checksums.contains {
            $0.algorithm == .sha1 && $0.partCount == 0 && $0.value == sha1
        }
        guard isRepeated else {
            throw DAVProblem(
                .preconditionFailed, "A file with this name was just created on the server")
        }
        return target.precondition
    }
}
