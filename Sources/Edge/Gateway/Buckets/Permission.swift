import Catalog
import ObjectAccess

/// A decided request for a bucket, with all that the decision rested on.
package struct Permission: Sendable {
    package let permissions: BucketPermissions
    package let request: AccessRequest
    /// The rule that has denied the request, or `nil` if it is granted.
    package let denial: BucketDenial?

    package var isGranted: Bool { self.denial == nil }
    package var bucket: Bucket { self.permissions.bucket }
    /// The tags, ACL and lock of the version that the request uploads.
    package var controls: ObjectControls { self.permissions.controls(for: self.request) }

    /// Returns whether the same requester may also perform another action on a version.
    package func allows(_ action: S3Action, on head: ObjectHead) -> Bool {
        self.denial(of: action, on: head) == nil
    }

    private func denial(of action: S3Action, on head: ObjectHead) -> BucketDenial? {
        var request = self.request.with(action)
        request.existing = head.attributes.controls
        return self.permissions.decide(request).denial
    }

    /// Returns the error by which a rule denies the request.
    package func denied(by rule: BucketDenial) -> Denial {
        .bucket(self.bucket.name, self.request.action, rule)
    }

    /// Throws 403 unless the request is granted.
    package func require() throws { if let denial { throw self.denied(by: denial) } }

    /// Throws 403 unless the permission covers this version. The object may have been replaced by
    /// one with other tags or another ACL since the decision.
    package func check(_ head: ObjectHead) throws {
        if let rule = self.denial(of: self.request.action, on: head) { throw self.denied(by: rule) }
    }
}
