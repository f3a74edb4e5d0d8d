import Catalog

extension SignedInUser {
    /// Returns the subject for permission checks in drives.
    ///
    /// - Parameter address: The client's address, for the audit log.
    package func subject(at address: String) -> Subject {
        var subject = Subject(self.user.name)
        subject.teams = self.user.teams
        subject.scope = self.session.fileScope
        subject.origin = RequestOrigin(address: address, label: self.session.label)
        return subject
    }
}
