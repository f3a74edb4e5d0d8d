import Signing
import Testing

/// Writes GeoIP databases in the MaxMind DB format, version 2.
enum GeoIPFile {
    static let country = Self.map(["country": Self.map(["iso_code": Self.text("AU")])])

    static func city(_ latitude: Double, _ longitude: Double) -> [UInt8] {
        let north: [UInt8] = [0x68] + Self.bigEndian(latitude.bitPattern)
        let east: [UInt8] = [0x68] + Self.bigEndian(longitude.bitPattern)
        return Self.map(["location": Self.map(["latitude": north, "longitude": east])])
    }

    /// Returns the file for disjoint networks and their records.
    static func database(_ records: KeyValuePairs<String, [UInt8]>) throws -> [UInt8] {
        // Two links for each node: the next node, 0 for none, or a negated offset in `content`.
        var links = [0, 0]
        var content = [UInt8](repeating: 0, count: 16)
        for (text, record) in records {
            let network = try #require(IPNetwork(text))
            let padding = [UInt8](repeating: 0, count: 16 - network.address.bytes.count)
            let address = padding + network.address.bytes
            var link = Int(address[0] >> 7)
            for bit in 1..<padding.count * 8 + network.prefixBits {
                if links[link] == 0 {
                    links[link] = links.count / 2
                    links += [0, 0]
                }
                let side: UInt8 = (address[bit / 8] >> (7 - bit % 8)) & 1
                link = links[link] * 2 + Int(side)
            }
            links[link] = -content.count
            content += record
        }
        let count = links.count / 2
        var file: [UInt8] = links.flatMap { Self.bigEndian(UInt32($0 > 0 ? $0 : count - $0)) }
        file += content + [0xab, 0xcd, 0xef]
        file += Array("MaxMind.com".utf8)
        let nodeCount: [UInt8] = [0xc4] + Self.bigEndian(UInt32(count))
        let metadata = Self.map([
            "node_count": nodeCount, "record_size": [0xa1, 32], "ip_version": [0xa1, 6],
            "binary_format_major_version": [0xa1, 2], "binary_format_minor_version": [0xa0],
            "build_epoch": [1, 2, 1], "languages": [0, 4], "description": [0xe0],
            "database_type": Self.text("Test"),
        ])
        return file + metadata
    }

    private static func text(_ text: String) -> [UInt8] {
        [0x40 | UInt8(text.utf8.count)] + Array(text.utf8)
    }

    private static func map(_ pairs: KeyValuePairs<String, [UInt8]>) -> [UInt8] {
        pairs.reduce(into: [0xe0 | UInt8(pairs.count)]) { $0 += Self.text($1.key) + $1.value }
    }

    private static func bigEndian(_ number: some FixedWidthInteger) -> [UInt8] {
        withUnsafeBytes(of: number.bigEndian) { Array($0) }
    }
}
