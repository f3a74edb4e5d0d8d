import Catalog
import HTTPTransport

extension SignedInPerson {
    /// The person, as drives check their rights.
    ///
    /// - Parameter address: the client's, for the audit log.
    package func subject(at address: String) -> Subject {
        var subject = Subject(self.person.name)
        subject.teams = self.person.teams
        subject.scope = self.session.fileScope
        subject.origin = RequestOrigin(address: address, label: self.session.label)
        return subject
    }
}
