import Catalog
import ObjectAccess
import Primitives

/// Why an operation on a drive failed.
package enum DriveError: Error, Equatable, Sendable {
    /// The drive's group rejected the operation, and nothing changed.
    case refused(DriveRefusal)
    case access(AccessError)
}

extension LiveSubject {
    package convenience init(_ subject: Subject, _ drives: DriveAccess) {
        self.init(subject, drives.objects)
    }

    /// Returns the subject with their current teams.
    ///
    /// - Throws: `.refused(.forbidden)` if the user has lost access.
    package func current(deadline: Instant) async throws(DriveError) -> Subject {
        do throws(AccessError) { return try await self.latest(deadline: deadline) } catch {
            throw error == .forbidden ? .refused(.forbidden) : .access(error)
        }
    }
}
