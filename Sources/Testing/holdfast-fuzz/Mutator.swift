import Primitives

/// Changes inputs at random, with a bias towards the edges of lengths and numbers.
struct Mutator {
    private static let maxInputBytes = 32 << 10
    private static let numbers: [UInt64] = [
        0, 1, 2, 3, 4, 8, 16, 32, 0x7f, 0x80, 0xff, 0x100, 0xffff, 0x1_0000, 0xff_ffff,
        0x7fff_ffff, 0x8000_0000, 0xffff_ffff, 1 << 32, 1 << 62, 1 << 63 - 1, 1 << 63, .max - 1,
        .max,
    ]
    private static let words = [
        "\r\n", "\0", "%", "%00", "%ff", "\"", "\\", "-", "-1", ",", ";", "=", "/", "..", ":", "*",
        " ", "<", "&#", "[", "(", "e999", "\\ud800", "\u{301}", "\u{130}", "\u{10ffff}", "abc",
    ].map { Array($0.utf8) }

    var generator: SeededGenerator

    mutating func number(below limit: Int) -> Int { Int(self.generator.next() >> 1) % limit }

    /// Half of the changes are made just before `offset`, where the parser stopped.
    mutating func mutate(_ input: [UInt8], stoppedAt offset: Int?, other: [UInt8]) -> [UInt8] {
        var bytes = input
        repeat {
            var place = self.number(below: bytes.count + 1)
            if let offset, self.number(below: 2) == 0 {
                let distance = self.number(below: 2) == 0 ? 1 << self.number(below: 4) : nil
                place = min(bytes.count, max(0, offset - (distance ?? self.number(below: 40))))
            }
            self.change(&bytes, at: place, other: other)
        } while self.number(below: 2) == 0
        return bytes.count > Self.maxInputBytes ? input : bytes
    }

    private mutating func change(_ bytes: inout [UInt8], at place: Int, other: [UInt8]) {
        func replace(_ count: Int, _ new: [UInt8]) {
            bytes.replaceSubrange(place..<min(bytes.count, place + count), with: new)
        }
        let number = Self.numbers[self.number(below: Self.numbers.count)]
        let length = 1 + self.number(below: 16)
        switch self.number(below: 13) {
        case 0: replace(1, [UInt8(self.number(below: 256))])
        case 1, 2: replace(1, [UInt8(self.number(below: length))])
        case 3: if place < bytes.count { bytes[place] ^= 1 << UInt8(length % 8) }
        case 4, 5:
            let field = withUnsafeBytes(of: number) { Array($0.prefix(1 << (length % 4))) }
            replace(field.count, self.number(below: 4) == 0 ? field.reversed() : field)
        case 6:
            let digits = bytes[place...].prefix { Hex.digit($0) != nil }.count
            replace(digits, Array(String(number, radix: length > 4 ? 10 : 16).utf8))
        case 7: replace(length % 2, Self.words[self.number(below: Self.words.count)])
        case 8: replace(length > 2 ? length : bytes.count, [])
        case 9:
            let piece = other.dropFirst(self.number(below: other.count + 1)).prefix(4 * length)
            replace(length % 2 * piece.count, Array(piece))
        case 10:
            // Many repetitions reach the limits on nesting and on counts.
            let piece = Array(bytes[place...].prefix(length))
            var run = piece
            for _ in 0..<(self.number(below: 32) == 0 ? self.number(below: 12) : 0) { run += run }
            replace(0, run)
        case 11:
            // Cursors, tokens and policies are binary formats in Base64.
            let start = bytes[..<place].lastIndex(of: UInt8(ascii: "=")).map { $0 + 1 } ?? 0
            let word = bytes[start...].prefix { !"&| \"".utf8.contains($0) }
            guard let inner = Base64.decodeForURL(String(decoding: word, as: UTF8.self)) else {
                return
            }
            let changed = Base64.encodeForURL(self.mutate(inner, stoppedAt: nil, other: other))
            bytes.replaceSubrange(word.indices, with: changed.utf8)
        default:
            // Names and keys in binary formats have a length before them.
            var writer = ByteWriter()
            let name = String(repeating: "a", count: [3, 16, 20, 32][length % 4])
            writer.writeString(length > 14 ? "a@b.cd" : name)
            replace(4, writer.bytes)
        }
    }
}
