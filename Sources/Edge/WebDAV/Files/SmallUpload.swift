import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// A `PUT` of less than 4 MiB whose conditions `PutFile` can check. It takes one command and no
/// query.
///
/// Only if the drive refuses the command is the target looked up, as for any other `PUT`. That
/// gives the precise error, or shows that the file may be stored after all, as when a desktop
/// client repeats an upload.
struct SmallUpload {
    /// The largest body that is stored without a lookup if it has `If-None-Match: *`.
    private static let maxOfferedBytes: UInt64 = 256 << 10

    /// Whether the body needs no store. Others are sent only to the user's own drive like this,
    /// since a refused one takes space until it is collected.
    let isInline: Bool
    private var conditions = SaveConditions()
    private var precondition = ItemPrecondition.none

    /// Returns `nil` unless the request is such a `PUT`.
    init?(_ head: RequestHead) {
        guard head.method == .put, !head.isChunked, let size = head.contentLength,
            size < DriveAccess.largeUploadBytes, !UnconditionalSave.isRequested(by: head),
            !head.headers.contains("oc-conflictbaseetag"), var rest = Conditions(head.headers)
        else { return nil }
        self.isInline = size <= CatalogLimits.inlineBytes
        // A client that asks first wants to be spared the body of a refused request.
        guard self.isInline || !head.expectsContinue else { return nil }
        let quirks = ClientQuirks(head)
        self.conditions.isCaseSensitive = !quirks.isCaseInsensitive
        // See `ClientQuirks.isDesktopSync`.
        if quirks.isDesktopSync, rest.isEmpty, head.ifText == nil {
            self.precondition = .absent
        }
        if case .tags(let tags)? = rest.match, tags.count == 1, self.expect(tags[0]) {
            rest.match = nil
        } else if rest.noneMatch == .any {
            // A script may offer all its files like this each night. Their refused bodies would use
            // up the drive's limit for discarded uploads.
            guard size <= Self.maxOfferedBytes else { return nil }
            (self.precondition, rest.noneMatch) = (.absent, nil)
        }
        guard rest.isEmpty else { return nil }
        guard let text = head.ifText else { return }
        guard let lists = IfHeader(text)?.lists, lists.count == 1,
            lists[0].resource.map({ DAVPath.path(ofURL: $0)?.path == head.path }) ?? true
        else { return nil }
        for condition in lists[0].conditions {
            guard self.expect(condition) else { return nil }
        }
    }

    /// Adds a condition. Returns `false` if `PutFile` can't check it.
    private mutating func expect(_ condition: IfHeader.Condition) -> Bool {
        guard !condition.isNegated else { return false }
        switch condition.state {
        case .etag(let etag): return self.expect(etag)
        case .token(let uri):
            guard self.conditions.lock == nil, let token = LockToken(uri: uri) else { return false }
            self.conditions.lock = token
            return true
        }
    }

    private mutating func expect(_ etag: ETag) -> Bool {
        guard self.conditions.stamp == nil, !etag.isWeak, let stamp = FileStamp(etag: etag.opaque)
        else { return false }
        self.conditions.stamp = stamp
        return true
    }

    /// Stores the file and sends the response. Returns `false`, and reads nothing, if the body must
    /// not be stored before its target is looked up.
    func store(at path: DAVPath, _ request: DAVRequest) async throws -> Bool {
        guard case .item(let drive, let item) = path.place else { return false }
        let isOwn = path.mount == nil && drive == request.user.drive
        guard isOwn || self.isInline else { return false }
        var upload = DriveAccess.Upload(to: item, in: drive, by: request.subject)
        let sums = try FileMethods.describe(&upload, by: request.head)
        upload.precondition = self.precondition
        upload.conditions = self.conditions
        let stored: LocatedItem
        var target: DAVTarget?
        if isOwn {
            stored = try await FileMethods.store(ExchangeBody(request.exchange), upload, request) {
                refusal in
                guard Self.needsLookup(after: refusal, by: request.subject) else { return nil }
                let found = try await FileMethods.checkedTarget(path, request)
                target = found
                return try request.precondition(forBytesAt: found, sums)
            }
        } else {
            // If a mount is gone, the file belongs in the user's own drive, which has another key.
            let bytes = try await request.body()
            do {
                stored = try await request.store(BytesSource(bytes), upload)
            } catch let refusal as DriveRefusal where refusal != .locked {
                let current = try await request.locate(request.head.path)
                try await FileMethods.put(BytesSource(bytes), at: current, request)
                return true
            }
        }
        let isNew = target.map { $0.item?.number != stored.item.number } ?? !stored.isReplacement
        await FileMethods.respond(stored: stored, in: drive, isNew: isNew, request)
        return true
    }

    /// Returns whether a lookup can change the response to an owner's refused file. A scope may
    /// allow an upload, but not the editing that `SaveConditions` require.
    private static func needsLookup(after refusal: DriveRefusal, by subject: Subject) -> Bool {
        refusal == .changed || refusal == .wrongKind || subject.scope != nil && refusal != .locked
    }
}

extension FileStamp {
    /// The file's ETag in WebDAV, without quotes.
    package var etag: String {
        var text: [UInt8] = []
        text.reserveCapacity(64)
        self.appendETag(to: &text)
        return String(repairing: text)
    }

    func appendETag(to text: inout [UInt8]) {
        self.item.append(to: &text)
        text.append(UInt8(ascii: "-"))
        self.version.append(to: &text)
        guard let date = self.modifiedMilliseconds else { return }
        text.append(literal: date < 0 ? "--" : "-")
        text.append(digitsOf: date.magnitude, radix: 36)
    }

    /// Parses the form that `etag` produces.
    init?(etag: String) {
        let parts = etag.split(separator: "-", maxSplits: 2)
        guard parts.count >= 2, let item = ItemNumber(text: parts[0]),
            let version = UInt128(parts[1], radix: 16)
        else { return nil }
        self.init(
            item: item, version: VersionID(rawValue: version),
            modifiedMilliseconds: parts.count > 2 ? Int64(parts[2], radix: 36) : nil)
        // Another spelling of the same numbers, such as with a leading zero, is another ETag.
        guard self.etag == etag else { return nil }
    }
}
