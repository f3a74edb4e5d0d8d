/// The limits under which text from a request, a file or another server may become a `String`.
///
/// A *run* is a sequence of combining marks or of regional indicators, the halves of flags.
/// `String` sorts the former whenever it compares or hashes, and counts the latter at each step
/// backwards. Both take time quadratic in the length of the run. See `ops/design/text.md`.
public enum OutsideText {
    /// The maximum size of one value. The largest in use is an upload's block hashes, of 2.7 MiB.
    public static let maxBytes = 3 << 20
    /// The maximum size of a run: that of an S3 key, which may consist of marks alone.
    public static let maxRunBytes = 1_024
    /// The size up to which runs are cheap, and a text may have any number: that of a file name.
    private static let shortRunBytes = 255
    /// The maximum total size of the longer runs. The URL of a listing can contain four keys.
    private static let maxLongRunsBytes = 4 * Self.maxRunBytes

    /// What is accepted, for messages such as "The name must be …".
    public static let rule = "UTF-8 without overlong sequences of combining marks or flags"

    /// Returns whether a text is within the limits. It takes linear time.
    public static func allows(_ text: String) -> Bool {
        text.utf8.count <= Self.maxBytes && Self.excessRuns(in: text).isEmpty
    }

    /// Returns whether bytes are within the limits. They need not be valid UTF-8.
    @inlinable public static func allows(bytes: some Collection<UInt8>) -> Bool {
        bytes.count <= Self.maxRunBytes || Self.allows(String(decoding: bytes, as: UTF8.self))
    }

    @usableFromInline static func replacingExcessRuns(in text: String) -> String {
        let runs = Self.excessRuns(in: text)
        if runs.isEmpty { return text }
        var rest = Array(text.utf8)[...]
        var kept: [UInt8] = []
        for run in runs {
            kept += rest[..<run.lowerBound]
            kept += "\u{fffd}".utf8
            rest = rest[run.upperBound...]
        }
        kept += rest
        return String(decoding: kept, as: UTF8.self)
    }

    /// Returns the byte offsets of the runs that exceed a limit.
    private static func excessRuns(in text: String) -> [Range<Int>] {
        guard text.utf8.count > Self.maxRunBytes else { return [] }
        var text = text
        if text.withUTF8({ $0.reduce(0, |) }) < 0x80 { return [] }
        var excess: [Range<Int>] = []
        var (start, end, bytesLeft) = (0, 0, Self.maxLongRunsBytes)
        func endRun() {
            guard end - start > Self.shortRunBytes else { return }
            if end - start <= min(Self.maxRunBytes, bytesLeft) {
                bytesLeft -= end - start
            } else {
                excess.append(start..<end)
            }
        }
        for scalar in text.unicodeScalars {
            if !Self.formsRuns(scalar) {
                endRun()
                start = end + UTF8.width(scalar)
            }
            end += UTF8.width(scalar)
        }
        endRun()
        return excess
    }

    private static func formsRuns(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0..<0x300: false
        // These Tibetan vowels have no combining class, but decompose into marks that do.
        case 0xf73, 0xf75, 0xf81: true
        case 0x1f1e6...0x1f1ff: true
        default: scalar.properties.canonicalCombiningClass != .notReordered
        }
    }
}

extension String {
    /// Decodes UTF-8. Returns `nil` if it is invalid, or exceeds the limits of `OutsideText`.
    @inlinable public init?(checking bytes: some Collection<UInt8>) {
        let text: String? =
            bytes.withContiguousStorageIfAvailable(String.validated)
            ?? Array(bytes).withUnsafeBufferPointer(String.validated)
        guard let text, OutsideText.allows(text) else { return nil }
        self = text
    }

    /// Decodes UTF-8, with U+FFFD in place of invalid bytes and of each run that exceeds the limits
    /// of `OutsideText`. It never truncates, so the reader of the bytes must limit their number.
    @inlinable public init(repairing bytes: some Collection<UInt8>) {
        self = OutsideText.replacingExcessRuns(in: String(decoding: bytes, as: UTF8.self))
    }
}
