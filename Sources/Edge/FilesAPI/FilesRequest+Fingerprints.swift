import APIDocuments
import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

extension FilesRequest {
    /// How long a download reads an unverified file itself before it tells the client to retry.
    private static let verificationTimeout: Duration = .seconds(5)

    var fingerprints: Fingerprints {
        get throws { Fingerprints(self.drives, for: try self.subject) }
    }

    /// Parses a fingerprint. No ID or drive name looks like one.
    static func fingerprint(_ text: String) -> [UInt8]? {
        text.utf8.count == 64 ? Hex.decode(text) : nil
    }

    /// Parses the field or parameter `compression`, by which a client says how it has compressed
    /// the file that it uploads.
    func declaredCompression(_ text: String?) throws -> String? {
        guard let text else { return nil }
        guard (1...FileDetails.maxCompressionBytes).contains(text.utf8.count),
            text.utf8.allSatisfy({ (0x21...0x7e).contains($0) })
        else { throw Refusal.invalid("compression", "compression must be a name such as gzip") }
        return text
    }

    /// Parses the fingerprint in a request that starts an upload.
    func declaredFingerprint(
        _ text: String?, field: String = "fingerprint"
    ) throws -> DeclaredFingerprint? {
        guard let text else { return nil }
        guard let sha256 = Self.fingerprint(text) else {
            throw Refusal.invalid(
                field, "\(field) must be the SHA-256 of the whole file, in hexadecimal")
        }
        return DeclaredFingerprint(sha256, by: try self.user)
    }

    /// Resolves a fingerprint that the path has in place of an ID, for `file` and `version`.
    ///
    /// - Throws: 404 if nothing has it. For content, also the errors of `verifiedFile`.
    mutating func resolveFingerprint(for purpose: Fingerprints.Purpose) async throws {
        guard self.signedIn != nil, let sha256 = self.captures.first.flatMap(Self.fingerprint)
        else { return }
        self.isByFingerprint = true
        if purpose == .content {
            let (file, version) = try await self.verifiedFile(sha256)
            self.captures[0] = file.start.fileID
            self.matchedVersion = version
            return
        }
        if purpose == .sharing {
            self.captures[0] = try await self.fileToShare(self.captures[0], field: "id").start
                .fileID
            return
        }
        switch try await self.match(sha256, for: purpose) {
        case .file(let file, let drive):
            self.captures[0] = DriveItem(file.item.number, in: drive).fileID
        case .upload(let found, let drive):
            self.captures[0] = DriveItem(found.upload.item, in: drive).fileID
            self.matchedUpload = found
        }
    }

    /// Returns the file that an ID names, or the only one in the user's own drive with a
    /// fingerprint. Sharing any other could show its recipients a name or a later version that the
    /// user didn't think of.
    ///
    /// - Throws: 409 with the choices if the fingerprint names several files, or another user's.
    func fileToShare(_ id: String, field: String) async throws -> FileReference {
        guard let sha256 = Self.fingerprint(id) else {
            return try FileReference(id: id, field: field)
        }
        let drive = try self.user.drive
        // A file that was just uploaded is verified first, or an older copy would be the only one.
        let end = self.began + Self.verificationTimeout
        var own = try await self.fingerprints.ownFiles(sha256, deadline: self.deadline)
        while let file = own.unverified {
            try await self.verify(file, in: drive, until: end)
            own = try await self.fingerprints.ownFiles(sha256, deadline: self.deadline)
        }
        if own.all.count == 1 {
            return FileReference(drive, ItemPath(from: own.all[0].item.number))
        }
        guard own.all.isEmpty else { throw Refusal.ambiguous(own.all.map { .make($0, in: drive) }) }
        let other = try await self.verifiedFile(sha256).0
        throw Refusal.ambiguous([.make(try await self.findPresent(other), in: other.drive)])
    }

    /// Returns the file and version that a list's entry names by `id` and `version_id`.
    ///
    /// - Parameter drive: That of the earlier entries. A fingerprint is only looked up there.
    func content(
        id: String, version: String?, in drive: BucketName?
    ) async throws -> (FileReference, VersionID?) {
        guard let sha256 = Self.fingerprint(id) else {
            return (try FileReference(id: id, field: "id"), try version.map(VersionOperations.id))
        }
        try RequestValue.refuse(version, "version_id", "with a fingerprint")
        return try await self.verifiedFile(sha256, in: drive)
    }

    /// Returns a version that has this SHA-256. A program may ask right after its upload, so an
    /// unverified file doesn't wait for background work.
    ///
    /// - Throws: 409 if the file is still being uploaded, or takes too long to read.
    private func verifiedFile(
        _ sha256: [UInt8], in only: BucketName? = nil
    ) async throws -> (FileReference, VersionID?) {
        let end = self.began + Self.verificationTimeout
        while true {
            let best = try await self.match(sha256, for: .content, in: only)
            guard case .file(let found, let drive) = best else { throw Refusal.stillUploading }
            let file = FileReference(drive, ItemPath(from: found.item.number))
            if let head = found.item.file?.head, head.sha256 == sha256 {
                return (file, head.version)
            }
            try await self.verify(found, in: drive, until: end)
        }
    }

    /// Reads an unverified file for a while, or throws 409 if the time is up.
    private func verify(_ found: LocatedItem, in drive: BucketName, until end: Instant) async throws
    {
        let (loop, file) = (self.exchange.loop, DriveItem(found.item.number, in: drive))
        guard loop.now < end else {
            let readBytes = found.item.file?.hashProgress?.offset ?? 0
            var refusal = Refusal(
                .conflict, code: "fingerprint-unverified",
                "Verifying the fingerprint (\(readBytes) of \(found.item.bytes) bytes). "
                    + "Try again, or use the file now by its ID, \(file.fileID)")
            refusal.retryAfterSeconds = 5
            throw refusal
        }
        _ = try await FileHashing(self.drives, for: self.subject).advance(
            file, until: end, on: loop)
    }

    private func match(
        _ sha256: [UInt8], for purpose: Fingerprints.Purpose, in drive: BucketName? = nil
    ) async throws -> Fingerprints.Match {
        let match = try await self.fingerprints.find(
            sha256, for: purpose, in: drive, deadline: self.deadline)
        guard let match else {
            var refusal = Refusal(of: DriveRefusal.noSuchItem)
            let place = drive.map { " in the drive \($0)" } ?? ""
            refusal.message = "No file or upload\(place) has the fingerprint \(Hex.encode(sha256))"
            throw refusal
        }
        return match
    }
}
