import Compression
import ObjectAccess
import Primitives

/// White initials on a colored square, as in the web app's `avatar.js`. The apps crop it.
struct Avatar {
    /// The classes `c1` to `c6` of `tokens.css`.
    private static let colors = [0xb8396f, 0x2f66d0, 0x7a4bcb, 0xb4540f, 0x277c41, 0x0d7699]
    /// The apps scale the image, so a limit on the work costs only sharpness.
    private static let sizesPixels = 16...256

    private let initials: [Character]
    private let color: Int
    private let sizePixels: Int

    /// Uses the initials of `name` if the font lacks those of `displayName`.
    init(name: String, displayName: String, sizePixels: Int) {
        let hash = name.utf8.reduce(0) { (sum: Int, byte: UInt8) in (sum * 31 + Int(byte)) % 1009 }
        self.color = Self.colors[hash % Self.colors.count]
        self.initials = Self.findInitials(displayName) ?? Self.findInitials(name) ?? []
        self.sizePixels = min(
            max(sizePixels, Self.sizesPixels.lowerBound), Self.sizesPixels.upperBound)
    }

    private static func findInitials(_ name: String) -> [Character]? {
        let plain = String(repairing: FoldedName.withoutAccents(name)[...])
        let words = plain.split { $0.isWhitespace || "._".contains($0) }
        let all: [Character] = words.compactMap { word in word.first { $0.isLetter || $0.isNumber }
        }
        let ends = all.count > 2 ? [all[0], all[all.count - 1]] : all
        return !ends.isEmpty && ends.allSatisfy(StrokeFont.has) ? ends : nil
    }

    /// Everything that the image depends on.
    var etag: String {
        "\(String(self.initials))-\(String(self.color, radix: 16))-\(self.sizePixels)"
    }

    /// The image as an indexed-color PNG (RFC 2083), whose palette runs from the color to white.
    var png: [UInt8] {
        var palette: [UInt8] = []
        for shade in 0...StrokeFont.maxShade {
            for shift in [16, 8, 0] {
                let channel: Int = (self.color >> shift) & 0xff
                let added: Int = (255 - channel) * shade / StrokeFont.maxShade
                palette.append(UInt8(channel + added))
            }
        }
        var scanlines: [UInt8] = []
        for row in StrokeFont.draw(self.initials, sizePixels: self.sizePixels) {
            scanlines.append(0)  // No filter.
            scanlines += row
        }
        let size = Self.bigEndian(UInt32(self.sizePixels))
        let format: [UInt8] = [8, 3, 0, 0, 0]
        var file: [UInt8] = [0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a]
        func addChunk(_ type: String, _ content: [UInt8]) {
            let chunk = Array(type.utf8) + content
            file += Self.bigEndian(UInt32(content.count))
            file += chunk + Self.bigEndian(CRC32.of(chunk))
        }
        addChunk("IHDR", size + size + format)
        addChunk("PLTE", palette)
        addChunk("IDAT", Self.zlibStream(of: scanlines))
        addChunk("IEND", [])
        return file
    }

    /// Replaces gzip's header and trailer with zlib's header and Adler-32 checksum (RFC 1950).
    private static func zlibStream(of bytes: [UInt8]) -> [UInt8] {
        var adler32 = Adler32()
        bytes.withUnsafeBytes { adler32.update($0) }
        let gzip = StreamCompressor.compress(bytes, as: .gzip, level: 1)
        var stream: [UInt8] = [0x78, 0x01]
        stream += gzip[10..<gzip.count - 8]
        return stream + adler32.bigEndian
    }

    private static func bigEndian(_ value: UInt32) -> [UInt8] {
        withUnsafeBytes(of: value.bigEndian) { Array($0) }
    }
}
