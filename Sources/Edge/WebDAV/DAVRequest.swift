import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives

/// A request of a user, with what an operation needs to answer it.
struct DAVRequest {
    let exchange: APIExchange
    let drives: DriveAccess
    let locks: Locks
    let mounts: Mounts
    let sentFiles: SentFiles
    let seen: SeenItems
    let links: LinkAddresses
    let users: UserAuthenticator
    let signedIn: SignedInUser
    /// Who asks drives for something.
    let subject: Subject
    /// For questions to drives.
    var deadline: Instant

    /// For the last step of a transfer, which may have outlasted the deadline.
    static let commitTimeout: Duration = .seconds(30)

    init(
        _ exchange: APIExchange, _ drives: DriveAccess, _ locks: Locks, _ mounts: Mounts,
        _ sentFiles: SentFiles, _ seen: SeenItems, _ links: LinkAddresses,
        _ users: UserAuthenticator, _ signedIn: SignedInUser
    ) {
        self.exchange = exchange
        self.drives = DriveAccess(drives, lease: exchange.lease)
        self.locks = locks
        self.mounts = mounts
        self.sentFiles = sentFiles
        self.seen = seen
        self.links = links
        self.users = users
        self.signedIn = signedIn
        self.deadline = exchange.deadline
        self.subject = signedIn.subject(at: exchange.request.remoteAddress.host)
    }

    var head: RequestHead { self.exchange.head }
    var user: UserName { self.signedIn.user.name }

    /// Signs the program out.
    func endSession() async throws(DAVProblem) {
        _ = try await mappingErrors { () throws(Refusal) in
            try await self.users.end(
                self.signedIn.session.token, of: self.user, deadline: self.deadline)
        }
    }

    // MARK: Finding

    /// The place that the path of a URL names. It may be in another drive that is mounted in the user's own.
    func locate(_ path: ArraySlice<UInt8>) async throws(DAVProblem) -> DAVPath {
        let place = try await self.locate(inAnyLetters: path)
        if place.mount != nil {
            try ClientQuirks(self.head).checkMount(of: place, for: self.head.method)
        }
        return place
    }

    /// The same, even if the path has the name of a mount in other letters.
    func locate(inAnyLetters path: ArraySlice<UInt8>) async throws(DAVProblem) -> DAVPath {
        let path = try DAVPath(path, for: self.user)
        guard path.isInTree, !path.names.isEmpty else { return path }
        let mounts = try await mappingErrors { () throws(DriveError) in
            try await self.mounts.list(of: self.subject, deadline: self.deadline).items
        }
        let inside = path.entering(mounts)
        guard let item = inside.mount?.item else { return path }
        // The name of a share that is gone is free for an own file.
        let isThere = try await self.find(ItemPath(from: item.number), in: item.drive) != nil
        return isThere ? inside : path
    }

    /// The place of a path that isn't encoded, as sync clients write it: `/folder/file`.
    func locate(inTree path: String) async throws(DAVProblem) -> DAVPath {
        let words = path.splitBytes(separator: "/").map(String.init)
        let url = DAVPath.treePrefix(of: self.user) + DAVPath.escaped(words)
        return try await self.locate(Array(url.utf8)[...])
    }

    /// Of an item in a drive that the user sees.
    func syncID(of item: Item, in drive: BucketName) -> SyncID {
        SyncID(item.number, in: drive, isOwn: drive == self.user.drive)
    }

    /// Nil if there is no such item, or it was deleted.
    func find(
        _ path: ItemPath, in drive: BucketName, withBytes: Bool = false
    ) async throws(DAVProblem) -> FoundItem? {
        do throws(DriveError) {
            let found = try await self.drives.find(
                path, in: drive, for: self.subject, withBytes: withBytes, deadline: self.deadline)
            return found.place.isPresent ? found : nil
        } catch {
            switch error {
            case .refused(.noSuchItem), .refused(.noSuchDrive): return nil
            case .refused, .access: throw DAVProblem(error)
            }
        }
    }

    func change<Asked: Command>(
        _ command: Asked
    ) async throws(DAVProblem) -> LocatedItem where Asked.Outcome == DriveOutcome {
        try await mappingErrors { () throws(DriveError) in
            try await self.drives.change(command, deadline: self.deadline)
        }
    }

    // MARK: What it says

    /// Whether a file may take the place of another one (RFC 4918 §10.6); nil if the client doesn't say it.
    var overwrites: Bool? {
        self.head.headers.text("overwrite").map { $0.uppercased() != "F" }
    }

    /// `Depth` (RFC 4918 §10.2).
    enum Depth: String {
        case item = "0"
        case children = "1"
        case infinity
    }

    func depth(else usual: Depth) throws(DAVProblem) -> Depth {
        guard let text = self.head.headers.stated("depth") else { return usual }
        guard let depth = Depth(rawValue: text.lowercased()) else {
            throw .malformed("Depth must be 0, 1 or infinity")
        }
        return depth
    }

    /// Of a document.
    private static let elementLimit = 1_000
    private static let maxDocumentBytes: UInt64 = 256 << 10

    /// The XML that it brings; nil if it has no body.
    func document() async throws(DAVProblem) -> XMLElement? {
        let body = ExchangeBody(self.exchange, limitBytes: Self.maxDocumentBytes)
        var bytes: [UInt8] = []
        while true {
            let next: [UInt8]
            do throws(BodyError) { next = try await body.next(upTo: 64 << 10) } catch {
                throw DAVProblem(body.refusal ?? Refusal(of: error))
            }
            if next.isEmpty { break }
            bytes += next
        }
        guard !bytes.isEmpty else { return nil }
        do throws(XMLElement.Failure) {
            return try XMLElement.read(bytes, elementLimit: Self.elementLimit)
        } catch {
            throw .malformed("The body is no well-formed XML document: \(error)")
        }
    }

    // MARK: The answer

    func respond(
        _ status: Status, extend: (inout HeaderBlock) -> Void = { _ in }, body: String = ""
    ) async {
        var headers = self.exchange.makeHeaders()
        extend(&headers)
        if !body.isEmpty { headers.addChecked("Content-Type", MultiStatus.contentType) }
        await self.exchange.respond(status, headers, body: Array(body.utf8))
    }
}

/// An item as WebDAV sees it.
extension Item {
    /// That of a folder changes with everything below it. That of a file changes with its version and date, and not when it
    /// moves: sync clients keep the tag of a file that they rename, and would take a new one for an edit.
    var davTag: String {
        guard let file = self.file else { return "\(self.number)-\(self.change)" }
        let date = file.details.modifiedNanoseconds.map { "-" + String($0 / 1_000_000, radix: 36) }
        return "\(self.number)-\(file.head.version)\(date ?? "")"
    }
}

extension LocatedItem {
    /// The numbers of the folders above the item, from the top down, and that of the item.
    var ancestors: [ItemNumber] {
        guard self.item.number != self.top else { return [self.top] }
        return [self.top] + self.folders.map(\.number) + [self.item.number]
    }
}
