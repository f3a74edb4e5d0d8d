import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// What lets a job act for its user after the request that started it.
///
/// It ends if the job is canceled, its user is disabled or gets a new password, or its session is
/// revoked from another one. Signing out and the session's expiry don't end it, since a user who
/// closes their browser still wants their files moved.
struct JobCredential: Credential {
    /// The system's own services. The job's are bound to this credential.
    let drives: DriveAccess
    let job: DriveJob
    /// The `User.sessionEpoch` in which the job began, if it is known.
    let epoch: UInt32?

    func verify(_ lookups: Lookups, since earlier: Identity<Void>?) async throws -> Identity<Void> {
        let (metadata, name) = (self.drives.objects.metadata, self.job.user)
        if let user = try await metadata.query(UserQuery(name), deadline: lookups.deadline).found {
            guard user.isActive else { throw Denial.userInactive }
            guard self.epoch == nil || self.epoch == user.sessionEpoch else {
                throw Denial.ended(.session, of: name.text, .passwordChanged)
            }
        }
        let query = JobsQuery(of: name, id: self.job.isMarked ? self.job.id : nil)
        let jobs = try await self.drives.query(query, deadline: lookups.deadline)
        switch jobs.first(where: { $0.id == self.job.id })?.stop {
        case .canceled?: throw Denial.failed("The job was canceled")
        case .sessionRevoked?: throw Denial.failed("The session that started the job was revoked")
        case nil: return Identity((), sender: .user(name.text), limits: Authorization.Limits())
        }
    }

    /// Returns an authorization that lasts as long as this credential.
    func authorization(on loop: any EventLoop) -> Authorization {
        let authorization = Authorization(on: loop)
        authorization.setCredential { _ = try await self.verify($0, since: nil) }
        return authorization
    }
}
