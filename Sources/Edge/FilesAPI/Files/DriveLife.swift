import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// The API's `life`: an opaque token that tells a drive from an earlier one with the same name.
///
/// A drive that is restored from a backup has lost changes that a sync client has seen, so the
/// client sends the token with each request.
enum DriveLife {
    static func token(created: Timestamp) -> String { String(created.milliseconds, radix: 36) }

    static var refusal: Refusal {
        Refusal(
            .conflict, code: "drive-restored",
            "The drive may have been restored to an earlier state. List it again",
            field: "life")
    }
}

extension FilesRequest {
    /// Throws 409 unless `life` is `nil` or the drive's. It needs only the edge's cached bucket.
    func checkLife(_ life: String?, of drive: BucketName) async throws {
        guard let life else { return }
        do {
            let created = try await self.drive(drive).open().bucket.created
            if DriveLife.token(created: created) == life { return }
        } catch is DriveRefusal {
            // A missing drive gets the same answer, which hides whether it exists.
        }
        throw DriveLife.refusal
    }
}
