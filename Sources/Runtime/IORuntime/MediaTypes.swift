import Primitives

/// A table of media types by file extension, in the format of `/etc/mime.types`.
public struct MediaTypes: Sendable {
    /// The file of the system's table. Debian's package `media-types` installs it.
    public static let systemPath = "/etc/mime.types"

    /// The system's table, read once per process. Empty if the file can't be read.
    ///
    /// It is constant data like Unicode's tables, so simulated nodes use it too. Commands must not
    /// depend on it, because it may differ between replicas.
    public static let system: MediaTypes = {
        do throws(FileError) {
            return MediaTypes(parsing: try PosixFileSystem().text(of: MediaTypes.systemPath))
        } catch { return MediaTypes(parsing: "") }
    }()

    /// The type of a file whose type is not known.
    public static let unknown = "application/octet-stream"

    private var typeByExtension: [String: String] = [:]
    private var extensionByType: [String: String] = [:]

    /// Reads lines of a type followed by its extensions. The first line with an extension wins.
    public init(parsing text: String) {
        for line in text.utf8.split(separator: UInt8(ascii: "\n")) {
            let words = line.prefix { $0 != UInt8(ascii: "#") }.split { $0 <= 0x20 }
            guard words.count > 1 else { continue }
            let type = Substring(words[0]).lowercased()
            let extensions = words.dropFirst().map { Substring($0).lowercased() }
            for name in extensions where self.typeByExtension[name] == nil {
                self.typeByExtension[name] = type
            }
            self.extensionByType[type] = extensions.first
        }
    }

    public var isEmpty: Bool { self.typeByExtension.isEmpty }

    /// Returns a file's media type, or `nil` if neither its name nor its uploader gives one.
    ///
    /// - Parameter declared: The `Content-Type` of the upload. It is used if the extension is
    ///   unknown, or if it only adds parameters such as a charset to the table's type.
    public func type(ofFileNamed name: String, declared: String? = nil) -> String? {
        guard let known = name.fileExtension.flatMap({ self.typeByExtension[$0] }) else {
            return declared
        }
        return declared.map(Self.withoutParameters) == known ? declared : known
    }

    /// The first extension of a `Content-Type`, without a dot, or `nil` if the type is not known.
    public func fileExtension(of type: String) -> String? {
        let type = Self.withoutParameters(type)
        return type == Self.unknown ? nil : self.extensionByType[type]
    }

    /// Returns the sorted extensions of the types that begin with a prefix, such as `image/`.
    public func fileExtensions(ofTypesStartingWith prefix: String) -> [String] {
        self.typeByExtension.filter { $0.value.utf8.starts(with: prefix.utf8) }.keys.sorted()
    }

    private static func withoutParameters(_ type: String) -> String {
        Substring(type.utf8.prefix { $0 != UInt8(ascii: ";") && $0 > 0x20 }).lowercased()
    }
}
