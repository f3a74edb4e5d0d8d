import Catalog
import Testing

@Suite struct FileFormatTests {
    private static let files: [(String, String?, String)] = [
        ("a.JPG", "text/plain", "image image -"), ("a.cr3", nil, "image raw -"),
        ("a.mts", nil, "video video -"), ("a.ts", "video/mp2t", "other - plain"),
        ("scan", "Image/PNG; x=y", "image image -"), ("a.psd", "image/x-psd", "image - -"),
        ("a.docx", nil, "document office zipped"), ("a.xls", nil, "spreadsheet office converted"),
        ("a.odp", nil, "presentation office zipped"), ("a.pdf", nil, "pdf pdf pdf"),
        ("a.tar.gz", nil, "archive - -"), ("a.mp3", nil, "audio - -"),
        ("pdf", "pdf", "other - plain"), (".profile", nil, "other - plain"),
        ("a.bin", "", "other - -"), ("a.", nil, "other - -"),
        ("._a.jpg", "image/jpeg", "other - -"),
    ]

    @Test(arguments: Self.files)
    func `the extension decides, and then the media type`(
        name: String, mediaType: String?, expected: String
    ) {
        let format = FileFormat(name: name, mediaType: mediaType)
        let (decoder, text) = (format.decoder?.rawValue ?? "-", format.text?.rawValue ?? "-")
        #expect("\(format.type) \(decoder) \(text)" == expected)
    }
}
