import Formats
import OrderedStorage
import Primitives
import Wire

/// The body of a webhook's request. It is stored before it is sent, so a repeat is identical.
@Wire public struct WebhookMessage: WireMessage, Equatable {
    /// A message ends once it has this size. Its last change may have a path of 96 KiB.
    private static let targetBytes = 24 << 10
    /// It also ends after this many steps of a `ChangeWalk`, which may report nothing.
    private static let maxSteps = 512

    /// The version of the command that created it, which has its entry's random history ID.
    public let id: VersionID
    @Limit(CatalogLimits.rowValueBytes) public let body: [UInt8]

    /// Returns the `webhook-id` header of the message with this ID.
    public static func name(_ id: VersionID) -> String { "msg_\(id)" }

    /// Returns a message with changes, or a test message for `nil`.
    static func make(_ changes: [JSONValue]?, of webhook: Webhook, in entry: OpenEntry) -> Self {
        let data: JSONValue = [
            "webhook_id": .text("\(webhook.id)"),
            "folder_id": .text("\(webhook.id.drive):\(webhook.folder)"),
            "changes": .array(changes ?? []),
        ]
        let document: JSONValue = [
            "type": changes == nil ? "webhook.test" : "files.changed",
            "timestamp": .text(ISOTime.text(entry.now)), "data": data,
        ]
        return Self(id: entry.version, body: document.bytes)
    }

    /// Advances a webhook's cursor, and returns the changes that it has passed. There may be none
    /// although more follow.
    static func readChanges(
        of webhook: inout Webhook, below top: AuthorizedItem, in drive: DriveView
    ) throws(StoreError) -> [JSONValue] {
        let (since, wasTrashed) = (webhook.position.since, webhook.isTrashed)
        webhook.isTrashed = !top.path.isPresent
        // A watched folder in the trash is reported as removed, once. When it is restored, it and
        // its contents are reported as if they had just arrived.
        if webhook.isTrashed {
            webhook.position.folders = []
            return wasTrashed ? [] : [Self.removal(of: top.item.number, at: [], in: drive)]
        }
        var walk = try ChangeWalk(
            below: top.item, since: since, from: webhook.position.folders, drive,
            includesArrivedContents: true, hasArrived: wasTrashed)
        var changes: [JSONValue] = []
        var (reported, sizeBytes) = (Set<ItemNumber>(), 0)
        func add(_ change: JSONValue?, of item: ItemNumber) {
            guard let change, reported.insert(item).inserted else { return }
            changes.append(change)
            sizeBytes += change.bytes.count + 1
        }
        if wasTrashed { add(Self.change(of: top.item, at: [], in: drive), of: top.item.number) }
        for _ in 0..<Self.maxSteps where !walk.positions.isEmpty && sizeBytes < Self.targetBytes {
            switch try walk.step() {
            case .item(let item):
                let path = try Self.path(to: item.number, below: top, in: drive).map(\.name)
                add(Self.change(of: item, at: path, in: drive), of: item.number)
            case .left(let number, let folder):
                // A folder that arrives brings old tombstones, which the creator may not see.
                let folders = try Self.path(to: folder, below: top, in: drive)
                var access = top.access
                for case let moved? in folders.map(\.shared) { access.narrow(to: moved) }
                guard let tombstone = walk.lastTombstone, tombstone.change > since,
                    access.seesHistory(at: tombstone.change)
                else { continue }
                let path = folders.map(\.name) + [tombstone.name]
                add(Self.removal(of: number, at: path, in: drive), of: number)
            case nil: continue
            }
        }
        webhook.position.folders = walk.positions
        guard walk.positions.isEmpty else { return changes }
        // The walk is finished. It covers only what is below the folder, not the folder itself.
        if top.item.revision > since {
            add(Self.change(of: top.item, at: [], in: drive), of: top.item.number)
        }
        webhook.position.since = max(since, top.item.change)
        return changes
    }

    /// Returns the items from below `top` down to the one with this number.
    private static func path(
        to number: ItemNumber, below top: AuthorizedItem, in drive: DriveView
    ) throws(StoreError) -> ArraySlice<Item> {
        try drive.find(ItemPath(from: number)).items.dropFirst(top.path.items.count)
    }

    private static func change(of item: Item, at path: [ItemName], in drive: DriveView) -> JSONValue
    {
        [
            "action": "changed", "id": .text("\(drive.name):\(item.number)"),
            "path": .text(path.map(\.description).joined(separator: "/")),
            "kind": item.isFolder ? "folder" : "file", "size": .number("\(item.bytes)"),
            "version_id": item.file.map { .text("\($0.head.version)") } ?? .null,
            "updated_by": .text(item.updatedBy.text),
            "updated_at": .text(ISOTime.text(item.updated)),
        ]
    }

    private static func removal(of item: ItemNumber, at path: [ItemName], in drive: DriveView)
        -> JSONValue
    {
        [
            "action": "removed", "id": .text("\(drive.name):\(item)"),
            "path": .text(path.map(\.description).joined(separator: "/")),
        ]
    }
}
