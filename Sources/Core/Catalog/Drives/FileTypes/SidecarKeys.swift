import Primitives

/// The hashes by which a photo finds its Google Takeout sidecar in the same folder.
///
/// A sidecar's name has three parts: the photo's title and `.supplemental-metadata`, together cut
/// to 46 UTF-16 code units; a counter if the title repeats; and `.json`. So that of `a(12).jpg` is
/// `a.jpg.supplemental-metadata(12).json`, or `a.jpg(12).json` in older archives. A title may lack
/// the extension.
///
/// Two kinds of file have no sidecar of their own. The video of a Live Photo differs from its still
/// only in the extension. An edited copy adds a hyphen and a word in the user's language, as in
/// `a-edited.jpg`. If a long name leaves no space for that, the copy gets a counter instead.
struct SidecarKeys: Sendable {
    private static let maxUnits = 46
    /// Parentheses around the digits of a 32-bit number.
    private static let maxCounterBytes = 12
    private static let supplement = Array(".supplemental-metadata".utf8)
    private static let dot = UInt8(ascii: ".")

    /// The hashes of the title with and without its extension.
    let own: (exact: UInt64, loose: UInt64)
    /// Those of the photo of which this may be an edited copy, or else `own` again.
    let original: (exact: UInt64, loose: UInt64)

    /// - Parameter name: The folded name of a photo, a video or a sidecar.
    init(of name: ArraySlice<UInt8>, in folder: Int32) {
        var (stem, suffix) = Self.split(name)
        var counter = Self.removeCounter(from: &stem)
        if suffix.elementsEqual(".json".utf8) {
            (stem, suffix) = Self.split(stem)
            if Self.supplement.starts(with: suffix) { (stem, suffix) = Self.split(stem) }
        }
        func hashes(
            _ stem: ArraySlice<UInt8>, _ counter: ArraySlice<UInt8>
        ) -> (exact: UInt64, loose: UInt64) {
            var stem = stem
            // A title may end in a number of its own, as that of `a (1).jpg.json` does.
            let counters = Array(Self.removeCounter(from: &stem)) + counter
            func hash(_ title: [UInt8]) -> UInt64 {
                let cut = Array(Self.cut((title + Self.supplement)[...]))
                return StableHash.of(cut + counters) ^ UInt64(truncatingIfNeeded: folder)
            }
            return (hash(Array(stem) + suffix), hash(Array(stem)))
        }
        let own = hashes(stem, counter)
        self.own = own
        // A digit after the hyphen makes it another photo, such as the next of a series.
        let word = stem.lastIndex { $0 == UInt8(ascii: "-") || $0 &- UInt8(ascii: "0") < 10 }
        if !counter.isEmpty, Self.cut(stem).count < stem.count {
            counter = []
        } else if let word, stem[word] == UInt8(ascii: "-") {
            stem = stem[..<word]
        } else {
            self.original = own
            return
        }
        self.original = hashes(stem, counter)
    }

    /// Returns whether a folded name may be a sidecar's. Other JSON files aren't worth reading.
    static func isSidecar(_ name: [UInt8]) -> Bool {
        var (stem, suffix) = Self.split(name[...])
        guard suffix.elementsEqual(".json".utf8) else { return false }
        let whole = stem
        _ = Self.removeCounter(from: &stem, maxBytes: Self.maxCounterBytes)
        suffix = Self.split(stem).suffix
        let type = FileFormat(folded: Array(suffix), mediaType: nil).type
        if type.isPhoto || suffix.starts(with: ".supp".utf8) { return true }
        if stem.count(where: { !UTF8.isContinuation($0) }) == Self.maxUnits { return true }
        // The cut may also fall just after a title's own parentheses.
        return [stem, whole].contains { String(repairing: $0).utf16.count == Self.maxUnits }
    }

    /// Returns the part of a folded name that had `maxUnits` before it was folded.
    private static func cut(_ name: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        var units = 0
        for index in name.indices where !UTF8.isContinuation(name[index]) {
            // Folding splits off the vowels and finals of Hangul, and the voicing marks of kana.
            let scalar = name[index...].prefix(3).reduce(0) { $0 << 8 | Int($1) }
            if (0xe185a0...0xe187bf).contains(scalar) || (0xe38299...0xe3829a).contains(scalar) {
                continue
            }
            units += name[index] >= 0xf0 ? 2 : 1
            if units > Self.maxUnits { return name[..<index] }
        }
        return name
    }

    private static func split(
        _ name: ArraySlice<UInt8>
    ) -> (stem: ArraySlice<UInt8>, suffix: ArraySlice<UInt8>) {
        let end = name.lastIndex(of: Self.dot) ?? name.endIndex
        return (name[..<end], name[end...])
    }

    private static func removeCounter(
        from stem: inout ArraySlice<UInt8>, maxBytes: Int = SidecarKeys.maxCounterBytes
    ) -> ArraySlice<UInt8> {
        guard stem.last == UInt8(ascii: ")"),
            let start = stem.suffix(maxBytes).lastIndex(of: UInt8(ascii: "("))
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
