/// The thumbnails and deleted files that a NAS or an operating system leaves among photos.
///
/// All names are folded.
enum Litter {
    private static let folders = [
        "@eadir", "#recycle", "#snapshot", "@recycle", "@recently-snapshot", ".@__thumb",
        "@__thumb", ".thumbnails", ".appledouble", "__macosx", ".trash", ".trashes", "$recycle.bin",
    ]

    static func includes(folder name: ArraySlice<UInt8>) -> Bool {
        name.starts(with: ".trash-".utf8) || self.folders.contains { name.elementsEqual($0.utf8) }
    }

    static func includes(file name: [UInt8]) -> Bool {
        name.starts(with: ".trashed-".utf8) || name.starts(with: ".pending-".utf8)
    }
}
