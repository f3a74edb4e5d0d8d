import Primitives
import Wire

/// The sizes of a file's thumbnails. A raw value is the position of the size's chunk.
public enum ThumbnailSize: UInt8, CaseIterable, WireMessage {
    case small, medium, large

    public init?(name: String) {
        guard let size = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = size
    }

    public var name: String { "\(self)" }

    /// The most pixels on the longer side, as in `CThumbnail`.
    public var pixels: Int {
        switch self {
        case .small: 160
        case .medium: 640
        case .large: 2048
        }
    }
}

/// The result of decoding a file's content.
@Wire public struct ThumbnailRow: WireMessage, Equatable {
    /// The thumbnails as one object with a chunk for each size, or `nil` if the content can't be
    /// decoded. The last chunk also serves as any larger size.
    let head: ObjectHead?
    public let details: MediaDetails
    public var derivation = Derivation()

    /// Returns whether a file's content should be decoded again, also for better thumbnails.
    func isOutdated(under coverage: Coverage, as format: FileFormat) -> Bool {
        self.isOutdated(under: coverage)
            || coverage.replaces(self.derivation, improvedIn: format.thumbnailRevision)
    }

    /// Returns whether any format's content should be decoded again. Revision 0 lacks some details.
    func isOutdated(under coverage: Coverage) -> Bool {
        let revision = self.derivation.revision
        return self.derivation.isProvisional
            || (revision < coverage.revision && (self.head == nil || revision == 0))
    }
}

extension FileFormat {
    /// The latest `Coverage.currentRevision` that has improved this format's thumbnails, or 0.
    /// Revision 2 converts the colors of HDR videos and HEIF images, and looks at all pages of a
    /// TIFF.
    public var thumbnailRevision: UInt16 {
        self.type == .video || self.decoder == .heif || self.viewer == .pages ? 2 : 0
    }
}
