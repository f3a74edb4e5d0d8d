import CUchardet
import Primitives

/// A character encoding that the server converts with iconv, and that the web app can edit.
public struct TextEncoding: Sendable, Equatable {
    /// The name in the API, which is that of the WHATWG Encoding Standard if it has the encoding.
    public let name: String
    private let iconvName: String

    public static let utf8 = TextEncoding("utf-8", "UTF-8")
    static let (utf16LE, utf16BE) = (
        TextEncoding("utf-16le", "UTF-16LE"), TextEncoding("utf-16be", "UTF-16BE")
    )
    static let windows1252 = TextEncoding("windows-1252", "CP1252")
    public static let maxNameBytes = 32

    /// Each entry has a name, iconv's name, and further labels. As in browsers, a label stands for
    /// the superset that Windows writes under it: `iso-8859-1` is Windows-1252, for example.
    private static let multiByte = """
        utf-8 UTF-8, utf-16le UTF-16LE, utf-16be UTF-16BE, iso-2022-jp ISO-2022-JP-3, \
        shift_jis CP932 sjis x-sjis windows-31j, euc-jp EUC-JP-MS x-euc-jp, \
        gb18030 GB18030 gbk gb2312 cp936 x-gbk, big5 BIG5-HKSCS cp950, \
        euc-kr CP949 uhc ks_c_5601-1987
        """
    private static let singleByte = """
        windows-1250 CP1250, windows-1251 CP1251, windows-1252 CP1252 iso-8859-1 latin1, \
        windows-1253 CP1253, windows-1254 CP1254 iso-8859-9, \
        windows-1255 CP1255 iso-8859-8 iso-8859-8-i, windows-1256 CP1256, windows-1257 CP1257, \
        windows-1258 CP1258, windows-874 CP874 tis-620 iso-8859-11, iso-8859-2 ISO-8859-2 latin2, \
        iso-8859-3 ISO-8859-3, iso-8859-4 ISO-8859-4, iso-8859-5 ISO-8859-5, \
        iso-8859-6 ISO-8859-6, iso-8859-7 ISO-8859-7, iso-8859-10 ISO-8859-10, \
        iso-8859-13 ISO-8859-13, iso-8859-15 ISO-8859-15, iso-8859-16 ISO-8859-16, \
        koi8-r KOI8-R, koi8-u KOI8-U, ibm437 CP437, ibm850 CP850, ibm852 CP852, ibm855 CP855, \
        ibm866 CP866, macintosh MACINTOSH macroman, x-mac-ce MAC-CENTRALEUROPE, \
        x-mac-cyrillic MAC-CYRILLIC
        """

    private static let byLabel: [[UInt8]: TextEncoding] = {
        var encodings: [[UInt8]: TextEncoding] = [:]
        let table = "\(TextEncoding.multiByte),\(TextEncoding.singleByte)"
        for entry in table.splitBytes(separator: ",") {
            let labels = String(entry).splitBytes(separator: " ").map { String($0) }
            for label in labels {
                encodings[TextEncoding.key(label.utf8)] = TextEncoding(labels[0], labels[1])
            }
        }
        return encodings
    }()

    /// Looks up a name such as `Shift_JIS`, ignoring case and punctuation.
    public init?(label: some Sequence<UInt8>) {
        guard let encoding = Self.byLabel[Self.key(label)] else { return nil }
        self = encoding
    }

    private init(_ name: String, _ iconvName: String) {
        (self.name, self.iconvName) = (name, iconvName)
    }

    private static func key(_ label: some Sequence<UInt8>) -> [UInt8] {
        label.prefix(Self.maxNameBytes).filter { $0 &- 0x30 < 10 || ($0 | 0x20) &- 0x61 < 26 }
            .map { $0 | 0x20 }
    }

    var isUTF16: Bool { self == .utf16LE || self == .utf16BE }

    /// The characters of the bytes from 0x80 to 0xff, or `nil` if a character can have more than
    /// one byte. The web app decodes with these, since browsers lack most code pages of DOS.
    public var upperHalf: String? {
        guard Self.singleByte.containsBytes("\(self.name) ") else { return nil }
        // Without the line feeds, iconv would combine a Hebrew or Vietnamese letter with a mark.
        let bytes = (UInt8(0x80)...0xff).flatMap { (byte) -> [UInt8] in [byte, 0x0a] }
        return String(repairing: self.decode(bytes).text.filter { $0 != 0x0a })
    }

    /// Converts to valid UTF-8 of up to three times the size, in linear time.
    ///
    /// - Parameter isComplete: `false` to drop a last character that is cut.
    /// - Returns: Also the number of invalid bytes, each of which has become U+FFFD.
    func decode(_ bytes: [UInt8], isComplete: Bool = true) -> (text: [UInt8], errors: Int) {
        // iconv accepts numbers beyond Unicode in UTF-8. It fails to open if the system lacks the
        // encoding's module, or the process a descriptor, and ASCII is then still readable.
        guard self != .utf8, let converter = iconv_open("UTF-8", self.iconvName),
            Int(bitPattern: converter) != -1
        else { return Self.decodeUTF8(bytes, isComplete: isComplete) }
        defer { iconv_close(converter) }
        let (replacement, unit) = (Array("\u{fffd}".utf8), self.isUTF16 ? 2 : 1)
        var text = [UInt8](repeating: 0, count: 3 * bytes.count + 1)
        var (unread, free, errors) = (bytes.count, text.count, 0)
        bytes.withUnsafeBytes { input in
            text.withUnsafeMutableBytes { output in
                guard let inputEnd = input.baseAddress?.advanced(by: input.count),
                    let outputEnd = output.baseAddress?.advanced(by: output.count)
                else { return }
                while unread > 0 {
                    let (from, to) = (inputEnd - unread, outputEnd - free)
                    let error = convert_text(converter, from, &unread, to, &free)
                    guard error == EILSEQ || (error == EINVAL && isComplete), free >= 3
                    else { break }
                    (outputEnd - free).copyMemory(from: replacement, byteCount: 3)
                    (unread, free, errors) = (max(unread - unit, 0), free - 3, errors + 1)
                }
                // A converter may hold a letter back, in case a mark follows.
                let to = outputEnd - free
                _ = convert_text(converter, nil, &unread, to, &free)
            }
        }
        text.removeLast(free)
        return (text, errors)
    }

    private static func decodeUTF8(
        _ bytes: [UInt8], isComplete: Bool
    ) -> (text: [UInt8], errors: Int) {
        // Without an early exit, this loop is vectorized.
        guard bytes.reduce(0, |) >= 0x80 else { return (bytes, 0) }
        var (text, start, offset, errors) = ([UInt8](), 0, 0, 0)
        while true {
            while let scalar = PlainText.scalar(at: offset, in: bytes) {
                offset += UTF8.width(scalar)
            }
            text += bytes[start..<offset]
            if bytes.count - offset <= (isComplete ? 0 : 3) { return (text, errors) }
            text += "\u{fffd}".utf8
            (start, offset, errors) = (offset + 1, offset + 1, errors + 1)
        }
    }
}
