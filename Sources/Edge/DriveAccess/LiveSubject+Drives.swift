import Catalog
import ObjectAccess
import Primitives

extension LiveSubject {
    package convenience init(_ subject: Subject, _ drives: DriveAccess) {
        self.init(subject, drives.objects)
    }

    /// Returns the subject with their current teams.
    ///
    /// - Throws: `DriveRefusal.forbidden` if the user has lost access.
    package func current(deadline: Instant) async throws -> Subject {
        do { return try await self.latest(deadline: deadline) } catch {
            if error == .forbidden { throw DriveRefusal.forbidden }
            throw error
        }
    }
}
