internal import OrderedStorage
package import Primitives
internal import Wire

/// A file that comes in chunks, over days if need be. Underneath is an upload in parts: a chunk is a part.
///
/// The upload keeps the number of the file and the room that it needs. It survives a closed page, a new address of the
/// client, a new session, and a rename of its folder.
package struct FileUpload: Equatable, Sendable {
    package let id: UploadID
    package let user: UserName
    /// The file that gets the bytes. A new file gets this number when it is complete.
    package let item: ItemNumber
    package let isNewItem: Bool
    package let folder: ItemNumber
    /// Folders in `folder` that the file goes into. They are found or made when it is complete. Only uploads of
    /// uploaders have them.
    var laterFolders: [ItemName] = []
    package let name: ItemName
    package internal(set) var plan: Plan
    package let opened: Timestamp
    /// The chunks that enough stores hold. The first has the number 1.
    package internal(set) var received = PartSet()
    /// The file that it became, and when. Kept for a day, for clients that missed the answer.
    package internal(set) var finished: Finish?

    package struct Finish: Equatable, Sendable {
        package let item: ItemNumber
        package let time: Timestamp
    }

    /// What the client wants to send.
    package struct Plan: Equatable, Sendable {
        package let sizeBytes: UInt64
        /// The size of each chunk but the last.
        package let chunkBytes: UInt64
        package var attributes = ObjectAttributes()
        package var details = FileDetails()
        /// Of the file that it replaces, when the upload is complete.
        package var precondition = ItemPrecondition.none
        /// Whether the bytes become a new file beside the old one if the precondition doesn't hold.
        package var keepsBoth = false
        /// A hash of the hashes of all chunks, as the client knows them. By it the client finds the upload again.
        package var fingerprint: [UInt8]?

        /// - Precondition: `chunkBytes` is positive.
        package init(sizeBytes: UInt64, chunkBytes: UInt64) {
            self.sizeBytes = sizeBytes
            self.chunkBytes = chunkBytes
        }

        /// An empty file has one chunk.
        package var chunkCount: Int {
            max(1, Int(clamping: (self.sizeBytes + self.chunkBytes - 1) / self.chunkBytes))
        }

        /// Nil where the upload has no such chunk.
        package func size(of chunk: PartNumber) -> UInt64? {
            let start = UInt64(chunk.rawValue - 1) * self.chunkBytes
            guard Int(chunk.rawValue) <= self.chunkCount else { return nil }
            return min(self.chunkBytes, self.sizeBytes - start)
        }
    }

    package var isComplete: Bool { self.received.count == self.plan.chunkCount }

    /// Whether an upload that a client announces is this one.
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
    static let leavesTraces = true

    /// The sweep of all uploads ends those that nobody goes on with.
    static func end(of value: [UInt8]) throws(FormatError) -> Timestamp? {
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

    /// Notes that a chunk came, if the upload is that of a file.
    func received(_ chunk: PartNumber, of name: UploadName) throws(StoreError) {
        guard var upload = try self.entry.view.fileUpload(name), upload.received.insert(chunk)
        else { return }
        try self.set(upload, name)
    }

    /// Deletes the row of a file's upload that ends without a file.
    func endFileUpload(_ name: UploadName) throws(StoreError) {
        guard let upload = try self.entry.view.fileUpload(name), upload.finished == nil else {
            return
        }
        try self.set(nil, name)
    }
}

extension FileUpload: WireMessage {
    /// Version 2 adds folders at the end. An upload without them is written in version 1.
    private static let versionWithFolders: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.laterFolders.isEmpty ? 1 : Self.versionWithFolders)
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
        if !self.laterFolders.isEmpty { writer.writeMessages(self.laterFolders) }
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
        self.laterFolders = try reader.readMessages(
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
        else { throw .invalid(field: "size of an upload", offset: at) }
        self.init(sizeBytes: size, chunkBytes: chunk)
        self.attributes = try ObjectAttributes(from: &reader)
        self.details = try FileDetails(from: &reader)
        self.precondition = try ItemPrecondition(from: &reader)
        self.keepsBoth = try reader.readBool()
        self.fingerprint = try reader.readSHA256()
    }
}
