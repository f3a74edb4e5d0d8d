import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// The API's `restore_generation`: an opaque token that tells a drive from an earlier one with the
/// same name.
///
/// A drive that is restored from a backup has lost changes that a sync client has seen, so the
/// client sends the token with each request.
enum RestoreGeneration {
    static func token(created: Timestamp) -> String { String(created.milliseconds, radix: 36) }

    static var refusal: Refusal {
        Refusal(
            .conflict, code: "drive-restored",
            "The drive may have been restored to an earlier state. List it again",
            field: "restore_generation")
    }
}

extension FilesRequest {
    /// Throws 409 unless `restoreGeneration` is `nil` or the drive's. It needs only the edge's
    /// cached bucket.
    func checkRestoreGeneration(_ restoreGeneration: String?, of drive: BucketName) async throws {
        guard let restoreGeneration else { return }
        do {
            let created = try await self.drive(drive).open().bucket.created
            if RestoreGeneration.token(created: created) == restoreGeneration { return }
        } catch is DriveRefusal {
            // A missing drive gets the same answer, which hides whether it exists.
        }
        throw RestoreGeneration.refusal
    }
}
