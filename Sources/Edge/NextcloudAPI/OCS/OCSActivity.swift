import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import Primitives
import WebDAV

/// Nextcloud's activity API. Like the web app, it shows an item's changes to those who can read it,
/// and all changes in a drive to its managers.
@Memberwise struct OCSActivity {
    static let prefix = ["apps", "activity", "api", "v2", "activity"]
    static var capabilities: JSONValue { ["apiv2": ["rich-strings"]] }

    private static let defaultLimit = 50
    /// The number of pages that are read of each drive's log, most of which may be about reads.
    private static let maxPages = 23
    /// The entries that are read at first for each wanted activity, and how much longer each
    /// further page of the log is.
    private static let pageFactor = 4
    /// The actions that are shown, with Nextcloud's type for each.
    private static let kinds: [AuditAction: (type: String, verb: String)] = [
        .created: ("file_created", "added"), .changed: ("file_changed", "edited"),
        .renamed: ("file_changed", "renamed"), .moved: ("file_changed", "moved"),
        .deleted: ("file_deleted", "deleted"), .restored: ("file_restored", "restored"),
        .permanentlyDeleted: ("file_deleted", "permanently deleted"),
        .shared: ("shared", "shared"), .unshared: ("shared", "removed access to"),
        .linkCreated: ("shared", "created a link to"),
        .linkDeleted: ("shared", "deleted a link to"),
    ]

    @Label("_") private let request: DAVRequest

    /// Returns a page of activity: of one item if the path ends in `filter`, or else of the drives
    /// that the user manages.
    func call(_ path: [String]) async throws -> JSONValue {
        let form = try await RequestParameters(self.request.exchange)
        let isDesktop = ClientQuirks(self.request.head).isDesktopSync
        let now = self.request.drives.environment.wallClock
        // The desktop client sorts by itself, and stops reading at the first old activity.
        var page = ActivityPage(
            after: Int64(form["since"] ?? "") ?? 0,
            limit: Int(form["limit"] ?? "") ?? Self.defaultLimit,
            isAscending: form["sort"] == "asc" && !isDesktop, now: now)
        let filter = path.dropFirst(Self.prefix.count).joined(separator: "/")
        switch filter {
        case "", "all", "files":
            try await self.read(self.request.userDrives.wholeDrives(), into: &page)
        case "filter":
            guard form["object_type"] == "files", var id = UInt64(form["object_id"] ?? "") else {
                throw DAVProblem.malformed("object_type must be files, and object_id a file's ID")
            }
            // The desktop client sends 0 for an ID of more than 31 bits. `DetailsDialog` finds the
            // item from the dialog's other request. Failing that, show advice in place of activity.
            if isDesktop, id == 0 {
                guard let shown = try await DetailsDialog(self.request).fileID() else {
                    return .array([Self.hint(at: now)])
                }
                id = shown
            }
            let item = try await self.request.item(ofSyncID: id)
            page.add(try await self.changes(of: item), of: item.drive)
        default: throw DAVProblem.unknownEndpoint
        }
        let activities = page.activities
        // Any reader may ask about one item, and its former names may be from before they had
        // access. The drives' logs answer only managers.
        let documents = try await self.describe(activities, showsFormerNames: filter != "filter")
        // Nextcloud's API marks the end of the list with 304, not with an empty page.
        guard !documents.isEmpty else { throw DAVProblem(.notModified, "No more activity") }
        if let last = activities.last { self.addPagingHeaders(after: self.id(of: last)) }
        return .array(documents)
    }

    /// The log names only the folder of a bulk upload, so a file's last upload may be missing from
    /// it. The file itself tells every reader who made that one.
    private func changes(of target: DriveItem) async throws -> [AuditEntry] {
        let found = try await self.request.find(ItemPath(from: target.number), in: target.drive)
        let entries = try await self.request.query(
            ActivityQuery(of: target, for: self.request.subject))
        // Add the upload only if it is the item's last change, and the log has nothing that new.
        guard let item = found?.located.item, item.file?.head.modified == item.updated,
            entries.allSatisfy({ $0.time < item.updated })
        else { return entries }
        let upload = AuditEntry(
            item.created == item.updated ? .created : .changed, by: item.author,
            from: RequestOrigin(address: "", label: ""), at: item.updated, item: item.number,
            name: item.name.description)
        return [upload] + entries
    }

    /// Reads the logs of those drives that the user manages, a page of each at a time.
    private func read(_ drives: [BucketName], into page: inout ActivityPage) async throws {
        let subject = self.request.subject
        let firstLimit = min(Self.pageFactor * page.limit, ActivityPage.maxLimit)
        var queries = drives.map { drive in
            let cursor = page.end.map { AuditQuery.cursor(before: $0, in: drive) }
            return AuditQuery(of: drive, for: subject, after: cursor, limit: firstLimit)
        }
        for _ in 0..<Self.maxPages where !queries.isEmpty {
            let logs = try await self.request.userDrives.answers(to: queries)
            var following: [AuditQuery] = []
            for case (let query, let log?) in zip(queries, logs) {
                // Edges set the properties of folders for their own bookkeeping.
                let changes = log.items.filter {
                    Self.kinds[$0.action] != nil && $0.details[.changed] != "properties"
                }
                page.add(changes, of: query.drive)
                guard let next = log.next else { continue }
                if let last = log.items.last, !page.needsEntries(upTo: last.time) { continue }
                let limit = min(Self.pageFactor * query.limit, CatalogLimits.listPage)
                following.append(
                    AuditQuery(of: query.drive, for: subject, after: next, limit: limit))
            }
            queries = following
        }
    }

    // MARK: Responses

    private func id(of activity: ActivityPage.Activity) -> Int64 {
        // The iOS app stores activities, and loads more only if it sees a higher ID.
        let isIOS = self.request.head.userAgent?.containsBytes("Nextcloud-iOS") == true
        return ActivityPage.id(at: activity.entry.time, wraps: !isIOS)
    }

    private func addPagingHeaders(after id: Int64) {
        self.request.exchange.extendHeaders { $0.addChecked("X-Activity-Last-Given", String(id)) }
        self.request.linkNextPage(with: "since", String(id))
    }

    /// Returns an entry that is no activity, but carries a message to the user.
    private static func hint(at time: Timestamp) -> JSONValue {
        [
            "activity_id": .integer(1), "datetime": .text(ISOTime.textInSeconds(time)),
            "subject": "Couldn't load the latest activity",
            "message": "Close this window, and open it again.",
        ]
    }

    /// - Parameter showsFormerNames: Whether to use the names in the log, which only managers see.
    private func describe(
        _ activities: [ActivityPage.Activity], showsFormerNames: Bool
    ) async throws -> [JSONValue] {
        let request = self.request
        let items = try await request.userDrives.locatedItems(of: activities.map(\.item))
        let mounts = try await request.mounts.list(of: request.subject, deadline: request.deadline)
        let actors = await request.displayNames(of: activities.map(\.entry.user))
        var documents: [JSONValue] = []
        for activity in activities {
            let (entry, item) = (activity.entry, activity.item)
            guard let kind = Self.kinds[entry.action] else { continue }
            let names = items[item].map { self.path(of: $0, in: item.drive, mounts.items) } ?? []
            var name = showsFormerNames ? entry.name : names.last ?? "this item"
            if name.isEmpty { name = item.drive.text }
            let path = names.joined(separator: "/")
            let number = SyncID(
                item.number, in: item.drive, isOwn: item.drive == request.user.drive
            ).number
            let link = request.exchange.url(of: "/ui/#/files/\(item.drive):\(item.number)")
            let actor = actors[entry.user] ?? entry.user.text
            let isBatch =
                showsFormerNames && entry.count > 1 && [.created, .changed].contains(entry.action)
            let verb = isBatch ? "\(kind.verb) \(entry.count) files in" : kind.verb
            let more = activity.others > 0 ? "And \(activity.others) more at the same time" : ""
            let parameters: JSONValue = [
                "user": ["type": "user", "id": .text(entry.user.text), "name": .text(actor)],
                "file": [
                    "type": "file", "id": .text(String(number)), "name": .text(name),
                    "path": .text(path), "link": .text(link),
                ],
            ]
            documents.append([
                "activity_id": .integer(self.id(of: activity)), "app": "files",
                "type": .text(kind.type), "user": .text(entry.user.text),
                "affecteduser": .text(request.user.text),
                "subject": .text("\(actor) \(verb) \(name)"),
                "subject_rich": [.text("{user} \(verb) {file}"), parameters],
                "message": .text(more), "object_type": "files", "object_id": .integer(number),
                "object_name": .text(path.isEmpty ? "" : "/\(path)"), "link": .text(link),
                "icon": "", "previews": [], "datetime": .text(ISOTime.textInSeconds(entry.time)),
            ])
        }
        return documents
    }

    /// Returns the names that lead to an item in the user's tree, or none if it isn't mounted.
    private func path(of located: LocatedItem, in drive: BucketName, _ mounts: [MountedItem])
        -> [String]
    {
        var names = located.folders.map(\.name.description)
        if located.item.number != located.top { names.append(located.item.name.description) }
        guard drive != self.request.user.drive else { return names }
        for mount in mounts where mount.item.drive == drive {
            // The mount's name replaces the path down to it. If Team/Plans is mounted as Shared,
            // Team/Plans/a.txt is Shared/a.txt. `names` omits the top, which `ancestors` has, so
            // dropping `depth` names also drops the mounted item's own.
            guard let depth = located.ancestors.firstIndex(of: mount.item.number) else { continue }
            return [mount.name.description] + Array(names.dropFirst(depth))
        }
        return []
    }
}
