/// What lies among photos, but doesn't belong in a timeline: thumbnails, caches and deleted files.
///
/// Programs keep those from galleries in one of three ways: with a hidden name, with a marker file
/// in the folder, or with a name that their system reserves. All names are folded.
enum Litter {
    /// The markers of Android, Nextcloud and the Cache Directory Tagging Specification.
    private static let markers = [".nomedia", ".noimage", ".nomemories", "cachedir.tag"]
    /// The names that Synology, QNAP, macOS and Windows hide although they have no leading dot.
    /// Users begin names with `@` and `#` too, so the first character isn't enough.
    private static let reservedFolders = [
        "@eadir", "@tmp", "@sharesnap", "#recycle", "#snapshot", "@recycle", "@recently-snapshot",
        "@__thumb", "@transcode", "__macosx", "$recycle.bin", "recycler",
        "system volume information",
    ]
    /// Lightroom's previews. Other packages, such as Apple's libraries, contain originals.
    private static let cacheExtension = ".lrdata".utf8

    static func includes(folder name: ArraySlice<UInt8>) -> Bool {
        name.first == UInt8(ascii: ".")
            || name.suffix(Self.cacheExtension.count).elementsEqual(Self.cacheExtension)
            || Self.reservedFolders.contains { name.elementsEqual($0.utf8) }
    }

    static func includes(file name: [UInt8]) -> Bool {
        name.first == UInt8(ascii: ".") || name.starts(with: "synofile_thumb_".utf8)
            || name.starts(with: "synophoto_".utf8)
    }

    /// Returns whether a file makes litter of its folder, and of everything below that.
    static func isMarker(_ name: [UInt8]) -> Bool {
        Self.markers.contains { name.elementsEqual($0.utf8) }
    }
}
