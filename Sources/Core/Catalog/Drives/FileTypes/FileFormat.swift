import Primitives

/// How a file is shown, how it is decoded, and where its text comes from.
///
/// The catalog can't use the system's table of media types, which differs between nodes.
public struct FileFormat: Sendable, Equatable {
    /// What shows the file. `thumbnail` is for images that browsers can't decode, `pages` for those
    /// of them that may have several pages, and `text` first checks that the content is text.
    public enum Viewer: String, Sendable {
        case image, thumbnail, pages, video, audio, pdf, office, markdown, table, text, mail
    }

    /// What generates the thumbnails, unless the content turns out to have another format.
    public enum Decoder: String, Sendable { case image, heif, raw, video, pdf, office }

    /// Where the text is: in the bytes, a PDF, zipped XML, or the PDF that LibreOffice produces.
    public enum TextSource: String, Sendable { case plain, pdf, zipped, converted }

    public let type: ItemType
    /// The name of the web app's icon, without `type-`.
    public let icon: String
    public let viewer: Viewer?
    public let decoder: Decoder?
    public let text: TextSource?

    /// Each line has a type, an icon, a viewer, a decoder and a text source, with `-` for none, and
    /// then its extensions, media types, and families of media types.
    ///
    /// After a change, `REWRITE=1 node Tests/Web/file-types.test.mjs` updates the web app's copy.
    /// Existing files are decoded once `Coverage.currentRevision` is raised.
    private static let table = """
        image image image image - jpg jpeg jpe jfif png gif webp image/jpeg image/png image/gif \
            image/webp
        image image image heif - avif image/avif
        image image image video - bmp image/bmp
        image image image - - svg image/svg+xml
        image image thumbnail image - jxl image/jxl
        image image pages image - tif tiff image/tiff
        image image pages heif - heic heif hif image/heic image/heif
        image image thumbnail raw - 3fr arw cr2 cr3 crw dcr dng erf iiq kdc mrw nef nrw orf pef \
            raf raw rw2 rwl sr2 srf srw
        image image thumbnail - - image/
        other image image - - ico
        video video video video - 3g2 3gp avi m2ts m4v mkv mov mp4 mpeg mpg mts ogv qt webm wmv \
            video/3gpp video/mp4 video/mpeg video/quicktime video/webm video/x-matroska \
            video/x-ms-wmv video/x-msvideo
        video video video - - video/
        audio audio audio - - aac aif aiff flac m4a m4b mp3 oga ogg opus wav wma audio/
        pdf pdf pdf pdf pdf pdf application/pdf
        document document office office zipped docm docx dotx odt ott
        document document office office converted doc fodt rtf
        document document - - zipped epub
        document document - - - pages
        document text markdown - plain markdown md text/markdown
        document text text - plain tex txt
        spreadsheet sheet office office zipped ods ots xlsm xlsx xltx
        spreadsheet sheet office office converted fods xls xlsb
        spreadsheet sheet table - plain csv tsv text/csv text/tab-separated-values
        spreadsheet sheet - - - numbers
        presentation slides office office zipped odp otp potx ppsx pptm pptx
        presentation slides office office converted fodp pps ppt
        presentation file text - - key
        archive archive - - - 7z bz2 gz rar tar tgz xz zip zst application/zip
        other text mail - plain eml mbox mht mhtml
        other text text - plain adoc bash bat bib c cc cfg cjs clj cmake conf cpp cs css cxx dart \
            diff el env erl ex exs go gradle h hpp hs htm html ics ini ipynb java jl js json \
            jsonl jsx kt kts less log lua m mjs mk ml mm nix org patch php pl pm properties proto \
            ps1 py r rb rs rst scala scss sh sql srt svelte swift tf toml ts tsx vb vcf vtt vue \
            xhtml xml yaml yml zig zsh text/ application/json application/xml
        """

    private static let byKey: [[UInt8]: FileFormat] = {
        var formats: [[UInt8]: FileFormat] = [:]
        for line in FileFormat.table.splitBytes(separator: "\n") {
            let words = line.splitBytes(separator: " ").map { String($0) }
            let format = FileFormat(
                ItemType.allCases.first { "\($0)" == words[0] } ?? .other, words[1],
                Viewer(rawValue: words[2]), Decoder(rawValue: words[3]),
                TextSource(rawValue: words[4]))
            for key in words.dropFirst(5) { formats[Array(key.utf8)] = format }
        }
        return formats
    }()

    /// Classifies a file by its extension, or else by the media type that its uploader declared.
    public init(name: String, mediaType: String?) {
        self.init(folded: name.utf8.map(Self.lowercased), mediaType: mediaType)
    }

    init(folded name: [UInt8], mediaType: String?) {
        let dot = name.lastIndex(of: UInt8(ascii: "."))
        // macOS keeps the attributes of `a.jpg` in `._a.jpg`.
        if name.starts(with: "._".utf8) {
            self = FileFormat(.other, "file")
        } else if let dot, let format = Self.byKey[Array(name[(dot + 1)...])] {
            self = format
        } else {
            // Files without an extension, such as `LICENSE` and `.profile`, are usually text.
            let text: TextSource? = dot == nil || dot == 0 ? .plain : nil
            self = mediaType.flatMap(Self.declared) ?? FileFormat(.other, "file", .text, nil, text)
        }
    }

    fileprivate init(
        _ type: ItemType, _ icon: String, _ viewer: Viewer? = nil, _ decoder: Decoder? = nil,
        _ text: TextSource? = nil
    ) {
        self.type = type
        self.icon = icon
        self.viewer = viewer
        self.decoder = decoder
        self.text = text
    }

    static func declared(_ mediaType: String) -> FileFormat? {
        let key = mediaType.utf8.prefix { $0 != UInt8(ascii: ";") && $0 > 0x20 }
            .map(Self.lowercased)
        guard let slash = key.firstIndex(of: UInt8(ascii: "/")) else { return nil }
        return Self.byKey[key] ?? Self.byKey[Array(key[...slash])]
    }

    private static func lowercased(_ byte: UInt8) -> UInt8 {
        byte &- UInt8(ascii: "A") < 26 ? byte | 0x20 : byte
    }
}

extension Item {
    /// The format for the current name. Folders and symbolic links have no viewer, decoder or text.
    public var format: FileFormat {
        guard let file = self.file else { return FileFormat(.folder, "folder") }
        if file.details.isSymbolicLink { return FileFormat(.other, "file") }
        return FileFormat(folded: self.name.key, mediaType: file.head.attributes.contentType)
    }
}
