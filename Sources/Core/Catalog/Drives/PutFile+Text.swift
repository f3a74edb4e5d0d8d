import OrderedStorage
import Primitives

extension PutFile {
    /// Stores the file together with its `NewFile.text`, which then causes no background work.
    ///
    /// The edge has only guessed that the text is wanted. It may not know the file's name, the
    /// encoding that the file inherits, or the drive's settings. If the text isn't what background
    /// work would store, it is dropped, and the file is treated like any other.
    func store(
        _ file: StoredFile, at found: FoundPath, in tree: DriveTree, mayBeAtomicSave: Bool
    ) throws(StoreError) -> DriveOutcome {
        let (hadWork, backups) = (tree.newWork.contains(.text), tree.drive.backups)
        let outcome = try tree.store(
            file, at: found, self.missingFolders, by: self.subject,
            mayBeAtomicSave: mayBeAtomicSave)
        guard let text = self.file.text, case .itemChanged(let located) = outcome,
            Self.accepts(text, for: located.item, in: tree.drive)
        else { return outcome }
        try tree.entry.manifests.addText(text, of: file.head.manifest, in: tree)
        // The entry's earlier files share the tree, and must still wake the cursor. So must the
        // copy that an `AtomicSave` creates, whose content may not be indexed yet.
        if !hadWork, tree.drive.backups == backups { tree.newWork.removeAll { $0 == .text } }
        return outcome
    }

    private static func accepts(_ text: Derivation, for item: Item, in drive: Drive) -> Bool {
        let coverage = drive.derived.coverage
        return coverage.indexesText && item.format.text == .plain && text.failure == nil
            && text.encoding == item.file?.details.encoding
            && !coverage.replaces(text, improvedIn: Coverage.textRevision)
            && (text.filter.isEmpty || drive.hasSpace(for: .text))
    }
}
