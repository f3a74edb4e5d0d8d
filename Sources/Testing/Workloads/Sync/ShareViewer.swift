import Catalog
import MetaNode
import OrderedStorage
import Primitives
import SimulatedRuntime
import Simulation

/// A member of the shares at the top of a drive, who reads them after every commit.
///
/// Comparing the final states can't show that a file was readable for a moment on the way there.
/// So this checks that a share only ever has edits which the user has had below its folder. It is
/// exact only if one user writes, since an edit may be carried along by another user's move. So
/// another member makes only moves that must not do that; see `SyncWorkload.crossMoves`.
final class ShareViewer: DiskObserver {
    /// The shared folders. Users never move or delete them.
    static let folders = ["club", "team"]

    private let drive: BucketName
    private let viewer: UserName
    private let shares: [(name: String, number: ItemNumber)]
    private let model: EditModel
    private let simulator: Simulator

    init(
        _ viewer: UserName, of shares: [(name: String, number: ItemNumber)], in drive: BucketName,
        _ model: EditModel, _ simulator: Simulator
    ) {
        self.drive = drive
        self.viewer = viewer
        self.shares = shares
        self.model = model
        self.simulator = simulator
    }

    func synced(_ path: String, on disk: SimulatedDisk) {}

    func wrote(
        _ batch: WriteBatch, to store: SimulatedStore, in directory: String, on disk: SimulatedDisk
    ) {
        guard let name = directory.splitBytes(separator: "/").last,
            GroupState.parse(name: String(name)) != nil
        else { return }
        do { try store.inspect { try self.read(CatalogView($0)) } } catch {
            self.model.fail("the viewer can't read the drive: \(error)")
        }
    }

    private func read(_ view: CatalogView) throws {
        for (name, number) in self.shares {
            let query = TreeQuery(below: ItemPath(from: number), in: self.drive, for: self.viewer)
            // Only one group has the drive.
            guard let page = try query.answer(from: view).found else { return }
            for item in page.items.items {
                guard let edit = self.model.edit(withHash: item.file?.details.contentHash),
                    !self.model.wasShown(edit, in: name)
                else { continue }
                self.simulator.note("viewer", "reads edit \(edit) in \(name), as \(item.name)")
                self.model.fail(
                    "a viewer of \(name) could read edit \(edit), which was never there")
            }
        }
    }
}
