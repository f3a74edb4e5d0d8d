import DriveAccess
import ObjectAccess

/// A request's verified credential, and the services that work under its `Authorization`.
package struct Authorized<Holder: Sendable>: Sendable {
    package var holder: Holder
    package let drives: DriveAccess

    package var objects: ObjectAccess { self.drives.objects }

    package func map<Other>(_ change: (Holder) throws -> Other) rethrows -> Authorized<Other> {
        Authorized<Other>(holder: try change(self.holder), drives: self.drives)
    }
}
