import Catalog

extension SignedInUser {
    /// Returns the subject for permission checks in drives.
    ///
    /// - Parameter address: The client's address, for the audit log.
    package func subject(at address: String) -> Subject {
        Subject(
            self.user.name, teams: self.user.teams, scope: self.session.fileScope,
            origin: RequestOrigin(address: address, label: self.session.label))
    }
}
