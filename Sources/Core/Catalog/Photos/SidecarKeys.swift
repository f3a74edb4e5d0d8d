import Primitives

/// The hashes by which a photo finds its Google Takeout sidecar in the same folder.
///
/// The sidecar of `a.jpg` is `a.jpg.json` or `a.jpg.supplemental-metadata.json`, cut to 46
/// characters before `.json`. That of `a(1).jpg` ends in `(1).json`. `a-edited.jpg` has none of its
/// own, and neither has the video of a live photo, `a.mp4`.
struct SidecarKeys: Sendable {
    private static let maxCharacters = 46
    private static let supplement = Array(".supplemental-metadata".utf8)
    private static let dot = UInt8(ascii: ".")
    private static let editMarks = [
        "-edited", "-bearbeitet", "-modifié", "-editado", "-ha editado", "-modificato", "-bewerkt",
        "-edytowane", "-編集済み",
    ].map(FoldedName.withoutAccents)

    let exact: UInt64
    /// Ignores the photo's extension.
    let loose: UInt64

    /// - Parameter name: The folded name of a photo, a video or a sidecar.
    init(of name: ArraySlice<UInt8>, in folder: Int32) {
        var (stem, suffix) = Self.split(name)
        var counter = Self.removeCounter(from: &stem)
        if suffix.elementsEqual(".json".utf8) {
            (stem, suffix) = Self.split(stem)
            if Self.supplement.starts(with: suffix) { (stem, suffix) = Self.split(stem) }
        }
        if let mark = Self.editMarks.first(where: { stem.suffix($0.count).elementsEqual($0) }) {
            stem.removeLast(mark.count)
        }
        counter = Self.removeCounter(from: &stem) + counter
        func hash(_ text: ArraySlice<UInt8>) -> UInt64 {
            var characters = 0
            let cut = text.prefix { byte in
                if !UTF8.isContinuation(byte) { characters += 1 }
                return characters <= Self.maxCharacters
            }
            return StableHash.of(Array(cut) + counter) ^ UInt64(truncatingIfNeeded: folder)
        }
        (self.exact, self.loose) = (hash(stem + suffix + Self.supplement), hash(stem))
    }

    /// Returns whether a folded name may be a sidecar's. Other JSON files aren't worth reading.
    static func isSidecar(_ name: [UInt8]) -> Bool {
        var (stem, suffix) = Self.split(name[...])
        guard suffix.elementsEqual(".json".utf8) else { return false }
        _ = Self.removeCounter(from: &stem)
        suffix = Self.split(stem).suffix
        let type = FileFormat(folded: Array(suffix), mediaType: nil).type
        return type.isPhoto || suffix.starts(with: ".supp".utf8)
            || stem.count(where: { !UTF8.isContinuation($0) }) == Self.maxCharacters
    }

    private static func split(
        _ name: ArraySlice<UInt8>
    ) -> (stem: ArraySlice<UInt8>, suffix: ArraySlice<UInt8>) {
        let end = name.lastIndex(of: Self.dot) ?? name.endIndex
        return (name[..<end], name[end...])
    }

    private static func removeCounter(from stem: inout ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        guard stem.last == UInt8(ascii: ")"),
            let start = stem.suffix(5).lastIndex(of: UInt8(ascii: "("))
        else { return [] }
        defer { stem = stem[..<start] }
        return stem[start...]
    }
}

extension Item {
    public static let maxSidecarBytes: UInt64 = 64 << 10

    /// Whether the file may hold the date of a photo beside it, judging by its name and size.
    var mayBeSidecar: Bool {
        !self.isFolder && self.bytes <= Self.maxSidecarBytes && SidecarKeys.isSidecar(self.name.key)
    }
}
