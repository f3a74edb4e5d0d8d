import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// What programs mean without saying it.
struct ClientQuirks {
    /// A sync client for desktops, of ownCloud or Nextcloud. It states the tag of every file that it replaces, so a file
    /// without a condition is new. The same holds for names to which it moves something.
    let isDesktopSync: Bool
    /// The user sees no difference between `a` and `A`, and means the file that is there.
    private let foldsNames: Bool
    /// Whether the program can send many files in one request. Before 3.10, one empty file among them stopped all.
    let sendsManyFiles: Bool

    /// The Android app of ownCloud shows no folder with this property, because it expects a number and not a date.
    let unreadableProperty: XMLName?
    /// What the client takes for a drive without a limit; nil: no number at all, as in RFC 4331.
    let unlimitedRoom: Int64?
    /// The largest file to plan chunks for if the client states no size. rclone names its chunks by their ranges.
    let assumedFileBytes: UInt64?

    init(_ head: RequestHead) {
        let agent = head.headers.text("user-agent") ?? ""
        let version = agent.firstRange(of: "mirall/").map { name in
            agent[name.upperBound...].prefix { $0.isNumber || $0 == "." }.splitBytes(separator: ".")
                .compactMap { Int($0) }
        }
        let isOwnCloudPhone = agent.contains("ownCloud-android/")
        self.unreadableProperty = isOwnCloudPhone ? .dav("creationdate") : nil
        self.unlimitedRoom = isOwnCloudPhone ? -3 : nil
        self.assumedFileBytes = agent.hasBytePrefix("rclone/") ? 50_000_000_000 : nil
        self.isDesktopSync = version != nil
        self.sendsManyFiles = version.map { !$0.lexicographicallyPrecedes([3, 10]) } ?? false
        self.foldsNames = ["Microsoft-WebDAV", "Microsoft Office", "WebDAVFS", "WebDAVLib"]
            .contains { agent.hasPrefix($0) }
    }

    /// Whether a program that asks for a path means this item. Most programs take `a` and `A` for two files. They would take
    /// the one for a copy of the other, and delete it.
    func means(_ place: LocatedItem, by path: ItemPath) -> Bool {
        self.foldsNames || place.isNamed(as: path)
    }

    /// Whether a program may delete the item by this path.
    func mayDelete(_ place: LocatedItem, by path: ItemPath) -> Bool {
        self.foldsNames || place.isSpelled(as: path)
    }

    /// The modification time to send to this client. Desktop clients refuse files from before 1970 or after 2106.
    func time(_ time: Timestamp) -> Timestamp {
        guard self.isDesktopSync else { return time }
        return Timestamp(
            milliseconds: min(max(time.milliseconds, 1_000), Int64(UInt32.max - 1) * 1_000))
    }

    /// The refusal to send for a request. If the listing of a folder fails with a status above 402, a sync client skips the
    /// folder, but records the tags above it. It never lists the folder again then. After a 400 it repeats the whole run.
    func adapt(_ problem: DAVProblem, of head: RequestHead) -> DAVProblem {
        let isTemporary =
            problem.status == .preconditionFailed || problem.status == .tooManyRequests
            || problem.status.rawValue >= 500
        guard self.isDesktopSync, isTemporary, head.method == Method("PROPFIND"),
            head.headers.text("depth") == "1"
        else { return problem }
        return DAVProblem(
            Refusal(.ofProtocol, status: .badRequest, problem.message, cause: problem.refusal.cause)
        )
    }

    /// Adds the reason for a refusal as a field. Sync clients read the body only if a transfer fails, and otherwise show the
    /// user no more than the status.
    func explain(_ problem: DAVProblem, of head: RequestHead, in headers: inout HeaderBlock) {
        guard self.isDesktopSync, head.method != .put, head.method != .get else { return }
        do throws(HeaderError) { try headers.add("OC-ErrorString", problem.message) } catch {
            // The message quotes a name with control characters. The body still has it.
        }
    }

    /// Throws if a file is in the way whose name differs only in letters, and the program takes both for different files.
    func checkTwin(at target: DAVTarget) throws(DAVProblem) {
        guard let asked = target.path.names.last, let present = target.item?.name else { return }
        try self.checkTwin(asked, of: present)
    }

    /// Throws if a path has the name of a mount in other letters. The program means a folder of the user's own then, whose
    /// files must not get into another drive.
    func checkMount(of path: DAVPath, for method: Method) throws(DAVProblem) {
        guard let present = path.mount?.name, let asked = path.treeName,
            self.tellsApart(asked, present)
        else { return }
        guard [.get, .head, Method("PROPFIND")].contains(method) else {
            return try self.checkTwin(asked, of: present)
        }
        throw self.isDesktopSync ? .moved : .notFound
    }

    private func tellsApart(_ one: ItemName, _ other: ItemName) -> Bool {
        guard !self.foldsNames else { return false }
        // Two forms of one letter are two names on Linux, and the same name on a Mac.
        return self.isDesktopSync ? one.utf8 != other.utf8 : one.description != other.description
    }

    private func checkTwin(_ asked: ItemName, of present: ItemName) throws(DAVProblem) {
        guard self.tellsApart(asked, present) else { return }
        // After any other status these clients put off deleting folders, until the user has renamed the file.
        throw DAVProblem(
            self.isDesktopSync ? .locked : .conflict,
            "The folder has \(present) already, which differs only in upper and lower case or in "
                + "the form of a letter. Give this one another name")
    }
}

extension DAVRequest {
    var hasConditions: Bool {
        Conditions(self.head.headers)?.isEmpty == false || self.head.headers.contains("if")
    }

    /// What must hold of an item when the request is carried out.
    func precondition(of target: DAVTarget) -> ItemPrecondition {
        self.hasConditions ? target.precondition : .none
    }

    /// Throws if a sync client lists something whose folder is missing. The item may have moved with the folder. After a 404
    /// the client would skip the item, and never notice what has changed in it.
    func checkFolder(ofMissing item: ItemPath, in drive: BucketName) async throws(DAVProblem) {
        let quirks = ClientQuirks(self.head)
        guard quirks.isDesktopSync, !item.names.isEmpty else { return }
        let path = ItemPath(from: item.start, item.names.dropLast())
        guard let folder = try await self.find(path, in: drive),
            quirks.means(folder.place, by: path)
        else { throw .moved }
    }

    /// What must hold of a file that gets new bytes. Throws if they would replace what the client doesn't know.
    ///
    /// - Parameter sums: of the new bytes.
    func precondition(
        forBytesAt target: DAVTarget, _ sums: StatedSums? = nil
    ) throws(DAVProblem) -> ItemPrecondition {
        guard !self.hasConditions else { return target.precondition }
        let quirks = ClientQuirks(self.head)
        try quirks.checkTwin(at: target)
        guard quirks.isDesktopSync else { return .none }
        guard let file = target.item?.file else { return .absent }
        // The client has missed the answer to the same request.
        let isRepeated =
            sums?.sha1.map { sum in
                file.head.checksums.contains {
                    $0.algorithm == .sha1 && $0.partCount == 0 && $0.value == sum
                }
            } ?? false
        guard isRepeated else {
            throw DAVProblem(
                .preconditionFailed, "Somebody else has made a file of this name meanwhile")
        }
        return target.precondition
    }
}
