import Catalog
import DriveAccess
import Testing

@Suite struct FileSignaturesTests {
    private func decoder(_ start: String, named: FileFormat.Decoder?) -> FileFormat.Decoder? {
        FileSignatures.decoder(for: start.unicodeScalars.map { UInt8($0.value) }, named: named)
    }

    @Test func `the name tells a raw file from a TIFF, but not from a JPEG or a Mac's attributes`()
    {
        #expect(self.decoder("II*\0", named: .raw) == .raw)
        #expect(self.decoder("II*\0", named: .image) == .image)
        #expect(self.decoder("\u{ff}\u{d8}\u{ff}", named: .raw) == .image)
        #expect(self.decoder("\0\u{5}\u{16}\u{7}", named: .raw) == nil)
    }

    @Test(arguments: ["", "Game.start(); // TypeScript", "BMW and other cars of the year"])
    func `text with the name of a video has no decoder`(text: String) {
        #expect(self.decoder(text, named: .video) == nil)
    }
}
