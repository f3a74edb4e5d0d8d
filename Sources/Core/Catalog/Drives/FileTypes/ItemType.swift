import Primitives
import Wire

/// The types by which a search can filter. The files API exposes the case names.
public enum ItemType: UInt8, CaseIterable, WireMessage {
    case folder, image, video, audio, pdf, document, spreadsheet, presentation, archive, other

    /// Whether the timeline shows files of this type.
    public var isPhoto: Bool { self == .image || self == .video }

    init(of item: Item) { self = item.format.type }

    /// Classifies a file by the media type that its uploader declared, whatever its name.
    init(declaredFor item: Item) {
        self = item.file?.head.attributes.contentType.flatMap(FileFormat.declared)?.type ?? .other
    }
}
