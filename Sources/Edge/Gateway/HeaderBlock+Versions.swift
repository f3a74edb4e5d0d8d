import Catalog
import HTTPSyntax

extension HeaderBlock {
    /// Adds `x-amz-version-id` for the version that was read or created, if it is numbered.
    package mutating func add(version: VersionID) {
        guard version.isNumbered else { return }
        self.add(VersionName(of: version))
    }

    package mutating func add(_ version: VersionName) {
        self.addChecked("x-amz-version-id", version.text)
    }

    /// Adds the headers for a delete marker that hides an object, or that was created or deleted.
    package mutating func add(deleteMarker: VersionID) {
        self.addChecked("x-amz-delete-marker", "true")
        self.add(VersionName(of: deleteMarker))
    }
}
