internal import OrderedStorage
package import Primitives
internal import Wire

/// A resumable upload of a file, which may take days. It is built on a multipart upload, with one
/// part per chunk.
///
/// The upload reserves the file's item number and quota. It survives a closed browser tab, a change
/// of the client's address or session, and a rename of its folder.
package struct FileUpload: Equatable, Sendable {
    package let id: UploadID
    package let user: UserName
    /// The file to overwrite, or the number that a new file gets on completion.
    package let item: ItemNumber
    package let isNewItem: Bool
    package let folder: ItemNumber
    /// The folders between `folder` and the file, which are resolved or created on completion. Only
    /// used for the uploader role.
    var deferredFolders: [ItemName] = []
    package let name: ItemName
    package internal(set) var plan: Plan
    package let opened: Timestamp
    /// The chunks that are durably stored, numbered from 1.
    package internal(set) var received = PartSet()
    /// The resulting file and the time of completion. Kept for a day, for clients that missed the
    /// response.
    package internal(set) var finished: Finish?

    /// The file that a completed upload stored, and when.
    package struct Finish: Equatable, Sendable {
        package let item: ItemNumber
        package let time: Timestamp
    }

    /// The client's description of the upload.
    package struct Plan: Equatable, Sendable {
        package let sizeBytes: UInt64
        /// The size of every chunk except the last.
        package let chunkBytes: UInt64
        package var attributes = ObjectAttributes()
        package var details = FileDetails()
        /// A condition on the file to be overwritten, checked on completion.
        package var precondition = ItemPrecondition.none
        /// Whether to store the file under a new name if the precondition fails.
        package var keepsBoth = false
        /// A client-computed hash of all chunk hashes, by which the client can find the upload
        /// again.
        package var fingerprint: [UInt8]?

        /// Creates a plan. `chunkBytes` must be positive.
        package init(sizeBytes: UInt64, chunkBytes: UInt64) {
            self.sizeBytes = sizeBytes
            self.chunkBytes = chunkBytes
        }

        /// The number of chunks. An empty file has one.
        package var chunkCount: Int {
            max(1, Int(clamping: (self.sizeBytes + self.chunkBytes - 1) / self.chunkBytes))
        }

        /// Returns the size of a chunk in bytes, or `nil` if its number is out of range.
        package func size(of chunk: PartNumber) -> UInt64? {
            let start = UInt64(chunk.rawValue - 1) * self.chunkBytes
            guard Int(chunk.rawValue) <= self.chunkCount else { return nil }
            return min(self.chunkBytes, self.sizeBytes - start)
        }
    }

    package var isComplete: Bool { self.received.count == self.plan.chunkCount }

    /// Returns whether a request to open an upload matches this unfinished one.
    func isSame(as plan: Plan, to name: ItemName, in folder: ItemNumber, by user: UserName)
        -> Bool
    {
        self.finished == nil && self.user == user && self.folder == folder
            && self.name == name && self.plan.fingerprint != nil
            && self.plan.fingerprint == plan.fingerprint
            && self.plan.sizeBytes == plan.sizeBytes && self.plan.chunkBytes == plan.chunkBytes
    }
}

enum FileUploadRows: SlotRowKind {
    static let section: UInt8 = 32
    static let firstByte: CatalogKeys.Kind? = .fileUpload
    static let isIndexed = true

    /// Only finished uploads expire here. The upload sweep aborts abandoned ones.
    static func expiry(of value: [UInt8]) throws(FormatError) -> Timestamp? {
        try FileUpload(decoding: value).finished.map {
            $0.time + CatalogLimits.completedUploadLifetime
        }
    }
}

extension Uploads {
    func set(_ upload: FileUpload?, _ name: UploadName) throws(StoreError) {
        try self.entry.slotRows.set(
            FileUploadRows.self, CatalogKeys.fileUpload(name), to: upload?.encoded)
    }

    /// Records the arrival of a chunk, if the upload is a `FileUpload`.
    func received(_ chunk: PartNumber, of name: UploadName) throws(StoreError) {
        guard var upload = try self.entry.view.fileUpload(name), upload.received.insert(chunk)
        else { return }
        try self.set(upload, name)
    }

    /// Deletes the row of an unfinished `FileUpload`.
    func discardFileUpload(_ name: UploadName) throws(StoreError) {
        guard let upload = try self.entry.view.fileUpload(name), upload.finished == nil else {
            return
        }
        try self.set(nil, name)
    }
}

extension FileUpload: WireMessage {
    /// Version 2 appends `deferredFolders`. An upload without any is written as version 1.
    private static let versionWithFolders: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.deferredFolders.isEmpty ? 1 : Self.versionWithFolders)
        writer.write(self.id.rawValue)
        writer.write(self.user)
        writer.write(self.item.rawValue)
        writer.write(self.isNewItem)
        writer.write(self.folder.rawValue)
        writer.write(self.name)
        writer.write(self.plan)
        writer.write(self.opened)
        writer.write(self.received)
        writer.writeOptional(self.finished) {
            $0.write($1.item.rawValue)
            $0.write($1.time)
        }
        if !self.deferredFolders.isEmpty { writer.writeMessages(self.deferredFolders) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.readVersion(upTo: Self.versionWithFolders)
        self.id = UploadID(rawValue: try reader.read())
        self.user = try UserName(from: &reader)
        self.item = ItemNumber(rawValue: try reader.read())
        self.isNewItem = try reader.readBool()
        self.folder = ItemNumber(rawValue: try reader.read())
        self.name = try ItemName(from: &reader)
        self.plan = try Plan(from: &reader)
        self.opened = try reader.readTimestamp()
        self.received = try PartSet(from: &reader)
        self.finished = try reader.readOptional { (reader) throws(FormatError) in
            let item = ItemNumber(rawValue: try reader.read())
            return Finish(item: item, time: try reader.readTimestamp())
        }
        guard version >= Self.versionWithFolders else { return }
        self.deferredFolders = try reader.readMessages(
            field: "folders", limit: CatalogLimits.itemDepth)
    }
}

extension FileUpload.Plan: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.sizeBytes)
        writer.write(self.chunkBytes)
        writer.write(self.attributes)
        writer.write(self.details)
        writer.write(self.precondition)
        writer.write(self.keepsBoth)
        writer.writeOptional(self.fingerprint) { $0.writeBytes($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        let size = try reader.read(UInt64.self)
        let chunk = try reader.read(UInt64.self)
        guard size <= CatalogLimits.objectBytes,
            (1...CatalogLimits.objectBytes).contains(chunk),
            (size + chunk - 1) / chunk <= UInt64(CatalogLimits.partsPerUpload)
        else { throw .invalid(field: "upload size", offset: at) }
        self.init(sizeBytes: size, chunkBytes: chunk)
        self.attributes = try ObjectAttributes(from: &reader)
        self.details = try FileDetails(from: &reader)
        self.precondition = try ItemPrecondition(from: &reader)
        self.keepsBoth = try reader.readBool()
        self.fingerprint = try reader.readSHA256()
    }
}
