/// Harmless zip files that clamd can't scan completely, and must therefore not call `OK`.
///
/// The protocol has no way to read clamd's configuration. See ops/design/scanning.md.
enum ClamdProbe {
    /// One file that is marked as encrypted.
    static var encrypted: [UInt8] {
        Self.zip([UInt8](repeating: 0x78, count: 64), flags: 1, method: 0, sizeBytes: 64)
    }

    /// The `paddingBytes` that expand to 64 MiB, and beyond the 2 GiB that clamd can scan at most.
    static let paddings = [64 << 10, 9 << 18]

    /// One file that expands to 1,032 bytes for each byte of padding.
    static func oversized(paddingBytes: Int) -> [UInt8] {
        // This begins a deflate block in which two zero bits repeat 258 bytes (RFC 1951 §3.2.7).
        let header: [UInt8] = [
            0xec, 0xc1, 0x01, 0x01, 0x00, 0x00, 0x00, 0x80, 0x90, 0xfe, 0xaf, 0xee, 0x08, 0x0a,
        ]
        let padding = [UInt8](repeating: 0, count: paddingBytes)
        return Self.zip(header + padding, flags: 0, method: 8, sizeBytes: Int(Int32.max))
    }

    /// Returns an archive with the file `a` (PKWARE's APPNOTE §4.3). clamd checks no CRC.
    private static func zip(_ stored: [UInt8], flags: Int, method: Int, sizeBytes: Int) -> [UInt8] {
        func numbers(_ width: Int, _ values: Int...) -> [UInt8] {
            values.flatMap { value in
                (0..<width).map { UInt8(truncatingIfNeeded: value >> (8 * $0)) }
            }
        }
        let name = [UInt8(ascii: "a")]
        let shared = [
            numbers(2, 20, flags, method), numbers(4, 0, 0, stored.count, sizeBytes),
            numbers(2, name.count, 0),
        ].flatMap { $0 }
        let file = [numbers(4, 0x0403_4b50), shared, name, stored].flatMap { $0 }
        let directory = [
            numbers(4, 0x0201_4b50), numbers(2, 20), shared, numbers(2, 0, 0, 0), numbers(4, 0, 0),
            name,
        ].flatMap { $0 }
        let end = [
            numbers(4, 0x0605_4b50, 0), numbers(2, 1, 1), numbers(4, directory.count, file.count),
            numbers(2, 0),
        ].flatMap { $0 }
        return file + directory + end
    }
}
