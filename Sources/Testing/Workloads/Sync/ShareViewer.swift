import Catalog
import Primitives

/// Reads the only writer's drive after every commit, as each recipient and through each link.
///
/// **Folders** (P12). A move that gives anybody access is sent only after the device's earlier
/// changes below it, and an edit that was made after a move out of a share never reaches that
/// share. Breaking either shows a *reader* an edit that the user's own actions never had below one
/// of that reader's folders, so this is what is checked. A reader is a recipient or a link: a move
/// between two folders of one recipient gives nobody access, and needs no order.
///
/// **Files.** A link stays with its file. But an editor saves by putting another file in its place,
/// so a link has *carriers*, all of whose content it may serve. Besides its own file, these are the
/// files that take a name which a carrier has had, if:
///
/// - the server doesn't have the file, so that it may be a save;
/// - that carrier was deleted or replaced; or
/// - the disk has no birth times, and one of the two files was edited, or its content isn't unique.
///
/// So after `mv 1.jpg 2.jpg; mv 0.jpg 1.jpg`, the link of `1.jpg` must not serve what was `0.jpg`.
/// The link of a folder has carriers likewise.
///
/// This is exact only if one user writes, since an edit may be carried along by another user's
/// move. So another member makes only moves that must not do that; see `SyncWorkload.crossMoves`.
struct ShareViewer {
    /// The folders that are always shared. Users never move or delete them.
    static let folders = ["club", "team"]

    /// A name, as the path from one of the folders above it. The top folder is 0.
    private struct Place: Hashable {
        let folder: Int
        let path: [String]
    }

    /// A grant or a link.
    private struct Share {
        let reader: String
        let number: ItemNumber
        let isFolder: Bool
        /// The folders from this ID on were created later, so the agent may not know them.
        let firstNewID: Int
        var carriers: Set<Int>
        /// The carriers that have had each name.
        var places: [Place: Set<Int>] = [:]
    }

    private var shares: [Share] = []
    /// The edits that each reader may read.
    private var allowed: [String: Set<Int>] = [:]
    /// The edits that were below each reader's carriers at the last look, whoever put them there.
    private var present: [String: Set<Int>] = [:]
    /// The readers of the folders that each node has ever been below.
    private var pastReaders: [Int: Set<String>] = [:]

    /// Records a new grant or link, while the disk and the server agree.
    mutating func add(
        _ reader: String, at path: String, in folder: TrackedFolder, _ drive: [DriveObserver.Entry]
    ) {
        guard let node = folder.nodes.first(where: { $0.item.path == path }),
            let number = drive.first(where: { $0.path == path })?.number
        else { return }
        self.shares.append(
            Share(
                reader: reader, number: number, isFolder: node.item.kind == .folder,
                firstNewID: folder.nextID, carriers: [node.id]))
        self.allowed[reader, default: []].formUnion(
            drive.filter { $0.chain.contains(number) }.compactMap(\.edit))
        // The user has also put the ignored files there, which the server lacks so far.
        self.allowed[reader, default: []].formUnion(
            folder.nodes.filter { $0.chain.contains(node.id) }.compactMap(\.item.edit))
    }

    /// Lets everybody read edits that the user was shown, and has agreed to move.
    mutating func allow(_ edits: [Int]) {
        for share in self.shares where share.isFolder {
            self.allowed[share.reader, default: []].formUnion(edits)
        }
    }

    /// Returns whether an item that has had `path` was ever below a folder with readers.
    func mayHaveGainedReaders(_ path: String, in folder: TrackedFolder) -> Bool {
        folder.occupants[path]?.contains { self.pastReaders[$0] != nil } ?? true
    }

    /// Takes a new state of the disk.
    ///
    /// - Parameters:
    ///   - isByUser: Whether the user has made the change. What the agent puts into a shared
    ///     folder, as when it undoes a deletion, doesn't become readable by that.
    ///   - restored: The edits that the user has asked to get back. They move with their folders.
    mutating func follow(
        _ folder: TrackedFolder, isByUser: Bool, restored: Set<Int>,
        _ drive: [DriveObserver.Entry]
    ) {
        guard !self.shares.isEmpty else { return }
        self.findCarriers(in: folder, isByUser: isByUser, stored: Set(drive.compactMap(\.edit)))
        let files = folder.nodes.compactMap { node in node.item.edit.map { ($0, node.chain) } }
        let awaited = restored.subtracting(files.map(\.0)).map {
            ($0, folder.formerFolders(of: $0))
        }
        var present: [String: Set<Int>] = [:]
        for share in self.shares {
            let edits = (files + awaited).filter { !share.carriers.isDisjoint(with: $0.1) }.map(\.0)
            present[share.reader, default: []].formUnion(edits)
            if !share.isFolder { self.allowed[share.reader, default: []].formUnion(edits) }
            for node in folder.nodes where !share.carriers.isDisjoint(with: node.chain.dropLast()) {
                self.pastReaders[node.id, default: []].insert(share.reader)
            }
        }
        for (reader, edits) in present where isByUser {
            self.allowed[reader, default: []].formUnion(
                edits.subtracting(self.present[reader] ?? []))
        }
        self.present = present
    }

    private mutating func findCarriers(in folder: TrackedFolder, isByUser: Bool, stored: Set<Int>) {
        // The files that the agent can recognize under another name.
        var known: Set<Int> = []
        for (edit, holders) in folder.holders where holders.count == 1 && stored.contains(edit) {
            if folder.hasBirthTimes || folder.nodes.contains(where: { $0.item.edit == edit }) {
                known.formUnion(holders)
            }
        }
        let living = Set(folder.nodes.map(\.id))
        let places = folder.nodes.map(Self.places)
        for (index, var share) in self.shares.enumerated() {
            for (node, places) in zip(folder.nodes, places)
            where (node.item.kind == .folder) == share.isFolder {
                let former = places.flatMap { share.places[$0] ?? [] }
                let isKnown =
                    share.isFolder
                    ? folder.hasBirthTimes && node.id < share.firstNewID : known.contains(node.id)
                let succeeds = former.contains {
                    !isKnown || !living.contains($0)
                        || !(folder.hasBirthTimes || known.contains($0))
                }
                // Equal content makes a move without birth times, and a restored file is a new one.
                let isTwin =
                    (!folder.hasBirthTimes || !isByUser && !isKnown)
                    && node.item.edit.map { self.allowed[share.reader]?.contains($0) } == true
                guard succeeds || isTwin || share.carriers.contains(node.id) else { continue }
                share.carriers.insert(node.id)
                for place in places { share.places[place, default: []].insert(node.id) }
            }
            self.shares[index] = share
        }
    }

    private static func places(of node: TrackedFolder.Node) -> [Place] {
        let names = node.item.path.lowercased().splitBytes(separator: "/").map { String($0) }
        return ([0] + node.chain.dropLast()).enumerated().map {
            Place(folder: $1, path: Array(names.dropFirst($0)))
        }
    }

    /// Checks what each reader can read now.
    func read(_ drive: [DriveObserver.Entry], _ model: EditModel) {
        for share in self.shares {
            for entry in drive where entry.chain.contains(share.number) {
                guard let edit = entry.edit, self.allowed[share.reader]?.contains(edit) != true
                else { continue }
                let content = model.describe(edit)
                if share.isFolder {
                    model.fail(.leak, "\(share.reader) reads \(content), which nobody put there")
                } else {
                    model.fail(.strayLink, "\(share.reader) serves \(content), another file")
                }
            }
        }
    }
}
