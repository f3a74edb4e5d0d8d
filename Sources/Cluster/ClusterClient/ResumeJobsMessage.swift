import Catalog
import Primitives
import Wire

/// Asks an edge to resume a user's stalled jobs. It is only a nudge: the jobs are rows, and their
/// group's leader repeats the message until an edge has resumed them.
package struct ResumeJobsMessage: WireMessage, Equatable {
    /// How long a job may record no progress before its edge is presumed dead.
    package static let stallTimeout: Duration = .seconds(15)

    package let user: UserName

    package init(user: UserName) { self.user = user }

    package func encode(into writer: inout ByteWriter) { self.user.encode(into: &writer) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(user: try UserName(from: &reader))
    }
}
