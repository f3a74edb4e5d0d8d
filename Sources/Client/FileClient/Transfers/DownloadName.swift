import Primitives

/// Maps object keys to paths below a download directory.
package enum DownloadName {
    /// The reason why a key is not a safe relative path. Keys are chosen by whoever can write to
    /// the bucket, and must never escape the directory.
    package enum Refusal: Error, Equatable, Sendable {
        case outsideFolder
        /// A leading or doubled slash. The file system would ignore it, so two keys could map to
        /// one file.
        case emptySegment
        /// A `.` or `..` component.
        case dotSegment
        case nulByte
        /// A component longer than a file name can be (255 bytes on Linux).
        case segmentTooLong(sizeBytes: Int)
        /// A name that sync uses for itself, such as `.holdfast`.
        case reservedName
        /// A symbolic link that would take the name of the destination, instead of going into it.
        case linkAsDestination
    }

    package enum Place: Equatable, Sendable {
        case file(String)
        /// A key that ends in `/`, which S3 tools use as a folder marker.
        case folder(String)
    }

    package static let segmentLimitBytes = 255

    /// Returns the relative path for an object.
    ///
    /// - Parameter path: The source of the download. The object with exactly that key keeps its
    ///   last component. Objects in the folder of that name keep their relative paths.
    /// - Throws: `Refusal` if the key is outside `path` or is not a safe path.
    package static func place(of key: String, askedFor path: RemotePath) throws(Refusal) -> Place {
        let key = key.utf8
        if key.elementsEqual(path.key.utf8), key.last != .slash {
            let lastSlash = key.lastIndex(of: .slash)
            return .file(
                try Self.check(key[(lastSlash.map(key.index(after:)) ?? key.startIndex)...]))
        }
        let folder = path.folderPrefix.utf8
        guard key.starts(with: folder) else { throw .outsideFolder }
        let rest = key.dropFirst(folder.count)
        if rest.isEmpty { return .folder("") }
        guard rest.last == .slash else { return .file(try Self.check(rest)) }
        return .folder(try Self.check(rest.dropLast()))
    }

    /// Returns `name` if it is a safe relative path.
    static func check(_ name: Substring.UTF8View) throws(Refusal) -> String {
        for segment in name.split(separator: .slash, omittingEmptySubsequences: false) {
            if segment.isEmpty { throw .emptySegment }
            if segment.elementsEqual(".".utf8) || segment.elementsEqual("..".utf8) {
                throw .dotSegment
            }
            if segment.contains(0) { throw .nulByte }
            if segment.count > Self.segmentLimitBytes {
                throw .segmentTooLong(sizeBytes: segment.count)
            }
        }
        return String(Substring(name))
    }
}
