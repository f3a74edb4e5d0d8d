import Catalog
import ObjectAccess
import Primitives

/// Why an operation on a drive failed.
package enum DriveError: Error, Equatable, Sendable {
    /// The drive's own group decided so, and nothing changed.
    case refused(DriveRefusal)
    case access(AccessError)
}

extension LiveSubject {
    package convenience init(_ subject: Subject, _ drives: DriveAccess) {
        self.init(subject, drives.bytes)
    }

    package func current(deadline: Instant) async throws(DriveError) -> Subject {
        do throws(AccessError) { return try await self.latest(deadline: deadline) } catch {
            throw error == .forbidden ? .refused(.forbidden) : .access(error)
        }
    }
}
