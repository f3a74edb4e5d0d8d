import Catalog
import HTTPTransport

extension SignedInUser {
    /// The user, as drives check their rights.
    ///
    /// - Parameter address: the client's, for the audit log.
    package func subject(at address: String) -> Subject {
        var subject = Subject(self.user.name)
        subject.teams = self.user.teams
        subject.scope = self.session.fileScope
        subject.origin = RequestOrigin(address: address, label: self.session.label)
        return subject
    }
}
