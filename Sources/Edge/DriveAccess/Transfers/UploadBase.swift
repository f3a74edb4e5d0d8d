import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// The version of a file from which an upload takes unchanged data, opened for the uploading user.
///
/// Methods throw `AccessError` if the cluster fails.
package struct UploadBase {
    package let reader: ObjectReader
    let base: FileUpload.Base
    /// Whether the hashes of all its parts may stand in for them.
    let hasTrustedHashes: Bool

    /// Opens the upload's base. For an upload that names its parts, that defaults to the version
    /// that it replaces.
    ///
    /// Returns `nil` if there is none, it is deleted, damaged or quarantined, or the subject may
    /// not read it.
    package init?(
        of upload: FileUpload, _ name: UploadName, for subject: Subject, _ drives: DriveAccess,
        on loop: any EventLoop
    ) async throws {
        guard let item = upload.baseItem else { return nil }
        let deadline = drives.objects.callDeadline
        let found: FoundItem
        do {
            found = try await drives.find(
                ItemPath(from: item), version: upload.base?.version, in: name.bucket, for: subject,
                withBytes: true, deadline: deadline)
        } catch is DriveRefusal {
            return nil
        } catch Denial.quarantined {
            return nil
        }
        guard found.located.isPresent, let object = found.object else { return nil }
        // The details of an old version aren't known here. `KeepParts` refuses a damaged one.
        let file = found.item.file?.head.manifest == object.head.manifest ? found.item.file : nil
        guard file?.details.hashState != .damaged else { return nil }
        self.hasTrustedHashes = file?.hasTrustedHashes ?? false
        self.reader = try await drives.drive(name.bucket, for: subject)
            .read(object, of: found.item, on: loop)
        self.base = upload.base ?? FileUpload.Base(item, version: object.head.version)
    }

    /// Counts the base's bytes whose chunks the new file has too. What was kept earlier doesn't
    /// tell, because a client may replace a kept part, or keep one block many times.
    func bytesShared(with file: FileBlocks) async throws -> CompleteFileUpload.SharedBytes {
        var names: Set<ChunkName> = []
        var count: UInt64 = 0
        try await file.forEachChunk { names.insert($0.name) }
        try await FileBlocks(self.reader).forEachChunk { chunk in
            if names.contains(chunk.name) { count += UInt64(chunk.plainLength) }
        }
        return .init(count, of: self.base.version)
    }
}

extension FileUpload {
    /// The file that `UploadBase` opens.
    var baseItem: ItemNumber? {
        self.base?.item ?? (self.plan.namesParts && !self.isNewItem ? self.item : nil)
    }
}
