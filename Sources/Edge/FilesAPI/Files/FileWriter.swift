import APIDocuments
import Catalog
import DriveAccess
import Formats
import Primitives

/// Encodes the members of a `FileDocument`. It computes a value only if its member is wanted.
struct FileWriter {
    typealias Field = FileDocument.Field

    /// About the size of a member, and the number of members that a file has.
    private static let (memberBytes, memberCount) = (48, 21)

    var object: JSONObjectWriter
    private let wanted: FileFields

    /// Creates a writer that takes only these members.
    init(only wanted: FileFields) {
        let count = min(wanted.maxCount, Self.memberCount)
        self.object = JSONObjectWriter(capacityBytes: count * Self.memberBytes)
        self.wanted = wanted
    }

    /// Adds the members that only a file has.
    mutating func addContent(of file: StoredFile, named name: ItemName) {
        self.add(.mimeType, .text(name.mediaType(with: file.head.attributes)))
        self.add(.contentHash, hash: file.details.contentHash)
        self.add(.uploadedAt, time: file.head.modified)
        self.add(.versionID, plain: { file.head.version.append(to: &$0) })
        if let nanoseconds = file.details.modifiedNanoseconds {
            self.add(.modifiedAt, plain: { ISOTime.append(nanoseconds: nanoseconds, to: &$0) })
        } else {
            self.add(.modifiedAt, time: file.head.modified)
        }
        self.add(.executable, .bool(file.details.isExecutable == true))
        self.add(.ownerOnly, .bool(file.details.isOwnerOnly == true))
        if let sender = file.details.sender { self.add(.sentBy, .text(sender)) }
        self.addFingerprint(of: file)
    }

    /// Adds a file's fingerprint, and what else is known about its bytes.
    mutating func addFingerprint(of file: StoredFile) {
        if let compression = file.details.compression { self.add(.compression, .text(compression)) }
        if let scan = file.scan { self.add(.scan, ScanDocument(scan).json) }
        if file.details.hashState == .damaged { self.add(.damaged, true) }
        if file.mayBeForged { self.add(.unchecked, true) }
        guard let status = file.fingerprintStatus else { return }
        self.add(.fingerprintStatus, .text(status.rawValue))
        if status != .mismatch, let hash = file.fingerprint { self.add(.fingerprint, hash: hash) }
        if let computed = file.head.sha256 { self.add(.sha256, hash: computed) }
    }

    mutating func add(_ field: Field, _ value: @autoclosure () -> JSONValue) {
        if let name = self.name(ifWanted: field) { self.object.add(name, value()) }
    }

    /// See `JSONObjectWriter.add(_:plain:)`.
    mutating func add(_ field: Field, plain append: (inout [UInt8]) -> Void) {
        if let name = self.name(ifWanted: field) { self.object.add(name, plain: append) }
    }

    /// See `JSONObjectWriter.add(_:text:)`.
    mutating func add(_ field: Field, text append: (inout [UInt8]) -> Void) {
        if let name = self.name(ifWanted: field) { self.object.add(name, text: append) }
    }

    mutating func add(_ field: Field, time: Timestamp) {
        self.add(field, plain: { ISOTime.append(time, to: &$0) })
    }

    private mutating func add(_ field: Field, hash: [UInt8]?) {
        guard let hash else { return self.add(field, .null) }
        self.add(field, plain: { Hex.append(hash, to: &$0) })
    }

    private func name(ifWanted field: Field) -> String? {
        self.wanted.contains(field) ? field.rawValue : nil
    }
}
