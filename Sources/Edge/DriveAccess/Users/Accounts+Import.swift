import Catalog
import ClusterClient
import IORuntime
import Primitives

/// Adding users from a file.
extension Accounts {
    private static let maxConcurrentRows = 8
    private static let rowTimeout: Duration = .seconds(10)

    /// Compares the rows with the existing accounts, and changes nothing.
    package func check(_ file: UserImport) async throws -> UserImport {
        let users = try await self.cluster.users(deadline: self.deadline)
        let known = Dictionary(users.map { ($0.user.name, $0) }) { one, _ in one }
        let emails = Dictionary(users.map { ($0.user.confirmedEmail, $0.user.name) }) { one, _ in
            one
        }
        let owners = Set(try await self.cluster.accessKeys(deadline: self.deadline).map(\.owner))
        @Sendable func status(of user: NewUser) async throws -> UserImport.Status {
            let (name, email) = (user.name, user.changes.email.flatMap { EmailAddress($0) })
            if let email, emails[email] ?? name != name { throw AccountError.emailTaken(email) }
            if let listed = known[name], !listed.user.isRemoved {
                // With another address, the row probably means somebody else.
                let other = listed.user.confirmedEmail
                if email != nil, other != nil, other != email { throw AccountError.nameTaken(name) }
                return listed.isUninvited ? .ready : .exists
            }
            if UserName.reserved.contains(name.text) { throw AccountError.nameReserved(name) }
            guard known[name] == nil, !owners.contains(name.owner),
                try await self.find(BucketQuery(name.drive)) == nil
            else { throw AccountError.nameTaken(name) }
            return .ready
        }
        let results = await DriveAccess.concurrently(file.rows) { row -> UserImport.Row in
            guard row.status == .ready, let user = row.user else { return row }
            var row = row
            row.isInterrupted = known[user.name] != nil
            do { row.status = try await status(of: user) } catch let error as AccountError {
                (row.status, row.detail) = (.invalid, error.description)
            }
            return row
        }
        var file = file
        file.rows = try results.map { try $0.get() }
        return file
    }

    /// Creates and invites the users of a checked file, unless any row is invalid.
    ///
    /// - Parameter end: When to stop beginning rows. The rest stay `.ready`.
    package func add(_ file: UserImport, until end: Instant?) async -> UserImport {
        guard file.count(.invalid) == 0 else { return file }
        let results = await DriveAccess.concurrently(file.rows, limit: Self.maxConcurrentRows) {
            row -> UserImport.Row in
            let now = self.environment.now
            guard row.status == .ready, end.map({ now < $0 }) ?? true, var user = row.user else {
                return row
            }
            var (row, accounts) = (row, self)
            accounts.deadline = now + Self.rowTimeout
            // `check` has looked for such an owner.
            user.adoptsOwner = true
            do {
                if row.isInterrupted {
                    try await accounts.change(user.name, user.changes)
                } else {
                    try await accounts.create(user)
                }
                let secret = try await accounts.invite(user.name, isReset: false)
                row.invitationPath = "/ui/#/invitation/\(user.name)/\(secret.text)"
                row.status = .created
            } catch { (row.status, row.detail) = (.failed, "\(error)") }
            return row
        }
        var file = file
        for case (let index, .success(let row)) in results.enumerated() { file.rows[index] = row }
        return file
    }
}
