import Catalog

/// Chooses a decoder by magic numbers, since a file's extension may be wrong.
package enum FileSignatures {
    /// How much of a file's beginning `decoder(for:named:)` needs.
    static let prefixBytes: UInt64 = 400

    /// Bytes, written as Latin-1, by their offset. A file must have all of them.
    private typealias Signature = [Int: String]

    private static let jpeg: Signature = [0: "\u{ff}\u{d8}\u{ff}"]
    private static let png: Signature = [0: "\u{89}PNG"]
    /// The `._` files in which a Mac keeps another file's attributes.
    private static let appleDouble: Signature = [0: "\0\u{5}\u{16}\u{7}"]

    /// The first match counts.
    private static let signatures: [(Signature, FileFormat.Decoder)] = [
        (Self.jpeg, .image), (Self.png, .image), ([0: "GIF8"], .image), ([8: "WEBP"], .image),
        ([0: "II*\0"], .image), ([0: "MM\0*"], .image), ([0: "%PDF"], .pdf),
        // BigTIFF.
        ([0: "II+\0"], .image), ([0: "MM\0+"], .image),
        // JPEG XL, bare and in a container.
        ([0: "\u{ff}\n"], .image), ([0: "\0\0\0\u{c}JXL "], .image),
        ([4: "ftyphe"], .heif), ([4: "ftypmif1"], .heif), ([4: "ftypmsf1"], .heif),
        ([4: "ftypavi"], .heif), ([4: "ftypcrx "], .raw),
        ([4: "ftyp"], .video), ([4: "moov"], .video), ([4: "wide"], .video), ([8: "AVI "], .video),
        // Matroska, WMV and Ogg.
        ([0: "\u{1a}E\u{df}\u{a3}"], .video), ([0: "0&\u{b2}u"], .video), ([0: "OggS"], .video),
        // MPEG's program, elementary and transport streams, the last also with time codes.
        ([0: "\0\0\u{1}\u{ba}"], .video), ([0: "\0\0\u{1}\u{b3}"], .video),
        ([0: "G", 188: "G", 376: "G"], .video), ([4: "G", 196: "G", 388: "G"], .video),
        // libvips would pass BMP to ImageMagick, which stays blocked.
        ([0: "BM", 15: "\0\0\0"], .video),
    ]

    /// Returns the decoder for a file that begins with `start`, if any. It is never `.office`.
    ///
    /// - Parameter named: What the file's name suggests. It decides for raw files, which look like
    ///   TIFF or have no signature.
    package static func decoder(for start: [UInt8], named: FileFormat.Decoder?) -> FileFormat
        .Decoder?
    {
        func matches(_ signature: Signature) -> Bool {
            signature.allSatisfy { offset, text in
                start.dropFirst(offset).starts(with: text.unicodeScalars.map { UInt8($0.value) })
            }
        }
        if named == .raw, ![self.jpeg, self.png, self.appleDouble].contains(where: matches) {
            return .raw
        }
        return self.signatures.first { matches($0.0) }?.1
    }
}
