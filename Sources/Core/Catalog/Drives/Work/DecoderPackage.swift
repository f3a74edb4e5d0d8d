import Formats
import Primitives
import Wire

/// Something that an edge needs for decoding. The decoding process reports the name of a case.
public enum DecoderPackage: UInt8, CaseIterable, WireMessage {
    case landlock = 1
    case scratch, vips, heif, raw, ffmpeg, poppler, archive, writer, calc, impress, avif, jxl

    /// The limit on the number of cases, including those of later releases.
    static let maxCount = 64

    /// What an administrator has to install, by its name in Debian.
    public var title: String {
        switch self {
        case .landlock: "a kernel with Landlock"
        case .scratch: "a tmpfs at /run/holdfast-scratch"
        case .vips: "libvips42"
        case .heif: "libheif1 1.18 or later, with its HEVC plugin"
        case .avif: "libheif1 1.18 or later, with its AV1 plugin"
        case .jxl: "libvips42 with libjxl 0.11 or later"
        case .raw: "libraw20 or libraw23"
        case .ffmpeg: "ffmpeg"
        case .poppler: "libpoppler-glib8"
        case .archive: "libarchive13"
        case .writer: "libreoffice-writer-nogui"
        case .calc: "libreoffice-calc-nogui"
        case .impress: "libreoffice-impress-nogui"
        }
    }
}
