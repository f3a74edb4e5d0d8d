import IORuntime
import SyncPlan

extension FolderProbe {
    /// No further folder is listed after this many items. The upper levels come first, since work
    /// at any depth soon shows in them.
    private static let maxItems = 20_000

    /// Lists what is below `roots`, except where that fails. Blocks.
    init(_ roots: [[UInt8]], in tree: any FolderTree) {
        self.init(counts: [[]: roots.count])
        var (queue, budget) = (roots[...], Self.maxItems)
        while budget > 0, let path = queue.popFirst() {
            budget -= 1
            let items: [FolderEntry]
            do { items = try tree.list(path) } catch { continue }
            budget -= items.count
            self.counts[path] = items.count
            for item in items where !item.status.isMountPoint {
                self.sizeBytes &+= item.status.sizeBytes
                if item.status.kind == .directory { queue.append(path + "/".utf8 + item.name) }
            }
        }
    }
}
