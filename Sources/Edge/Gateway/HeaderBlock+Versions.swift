import Catalog
import HTTPSyntax

extension HeaderBlock {
    /// Adds the version that was read or made, if it has a number.
    package mutating func add(version: VersionID) {
        guard version.isNumbered else { return }
        self.add(VersionName(of: version))
    }

    package mutating func add(_ version: VersionName) {
        self.addChecked("x-amz-version-id", version.text)
    }

    /// Adds the delete marker that hides an object, or that was made or deleted.
    package mutating func add(deleteMarker: VersionID) {
        self.addChecked("x-amz-delete-marker", "true")
        self.add(VersionName(of: deleteMarker))
    }
}
