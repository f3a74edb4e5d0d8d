import Primitives

/// The names of conflict copies, such as `plan (conflict, bob on laptop, 2026-12-26 1402).odt`.
public enum ConflictName {
    static let maxNameBytes = 255
    private static let maxExtensionBytes = 16
    private static let maxHostNameBytes = 32
    private static let marker = Array(" (conflict, ".utf8)

    /// Whose edit a copy has, and which device has created the copy.
    public enum Origin {
        /// The edit was made on that device.
        case local(user: String, device: String)
        /// The edit came from the server, which doesn't know where it was made.
        case remote(user: String, device: String)
    }

    /// Returns what to call a device: the start of its host name, and its `cloneTag` if any.
    public static func device(hostName: String, cloneTag: String) -> String {
        [hostName, cloneTag].map { text in
            text.prefix(Self.maxHostNameBytes).prefix { $0 != "." }
                .filter { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }
        }.filter { !$0.isEmpty }.joined(separator: "-")
    }

    /// Returns the name for a copy of `name`.
    ///
    /// If it would be too long, the label loses the device, then the user, and then the time. Only
    /// then is the name cut, because that destroys an encrypted one. Cryptomator's have up to 220
    /// bytes, and it recognizes a copy by the whole name.
    ///
    /// - Parameters:
    ///   - time: When the edit was made. The name shows it in UTC.
    ///   - number: Tells apart copies from the same minute, starting at 1.
    public static func make(
        _ name: String, isFolder: Bool, origin: Origin, time: Timestamp, number: Int
    ) -> String {
        func padded(_ value: Int) -> String { value < 10 ? "0\(value)" : "\(value)" }
        let date = CalendarTime(time)
        let (user, author) =
            switch origin {
            case .local(let user, let device): (user, "\(user) on \(device)")
            case .remote(let user, let device): (user, "\(user), kept by \(device)")
            }
        let when =
            "\(date.year)-\(padded(date.month))-\(padded(date.day)) "
            + padded(date.hour) + padded(date.minute) + (number > 1 ? ", \(number)" : "")
        let labels = ["\(author), \(when)", "\(user), \(when)", when].map { "conflict, \($0)" }
        let freeBytes = Self.maxNameBytes - name.utf8.count - " ()".utf8.count
        let label = labels.first { $0.utf8.count <= freeBytes } ?? "conflict, \(number)"
        return self.adding(label, to: name, isFolder: isFolder)
    }

    /// Inserts `label` in parentheses before the extension, shortening the name if necessary.
    public static func adding(_ label: String, to name: String, isFolder: Bool) -> String {
        var (stem, suffix) = (name, "")
        if !isFolder, let dot = name.lastByteIndex(of: "."), dot != name.startIndex,
            name.utf8[dot...].count <= Self.maxExtensionBytes
        {
            stem = String(repairing: name.utf8[..<dot])
            suffix = String(repairing: name.utf8[dot...])
        }
        suffix = " (\(label))\(suffix)"
        while !stem.isEmpty, stem.utf8.count + suffix.utf8.count > Self.maxNameBytes {
            stem.unicodeScalars.removeLast()
        }
        return stem + suffix
    }

    /// Returns whether a copy's name is so long that it may lack the end of the original's.
    public static func mayBeShortened(_ name: String) -> Bool {
        // `adding` removes whole scalars of up to 4 bytes, so it can end up 3 below the limit.
        name.utf8.count > Self.maxNameBytes - 4
    }

    /// Returns the name of the file that `name` is a conflict copy of, or `nil` if it isn't one.
    public static func original(of name: String) -> String? {
        guard name.containsByte("(") else { return nil }
        let bytes = Array(name.utf8)
        guard let start = bytes.indices.last(where: { bytes[$0...].starts(with: Self.marker) }),
            let end = bytes[start...].firstIndex(of: UInt8(ascii: ")")),
            (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(bytes[end - 1]), start > 0
        else { return nil }
        return String(repairing: bytes[..<start] + bytes[(end + 1)...])
    }
}
