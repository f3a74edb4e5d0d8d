import Catalog
import Primitives
import Wire

/// Asks an edge to resume a user's stalled jobs. It is only a nudge: the jobs are rows, and their
/// group's leader repeats the message until an edge has resumed them.
@Wire package struct ResumeJobsMessage: WireMessage, Equatable {
    /// How long a job may record no progress before its edge is presumed dead.
    package static let stallTimeout: Duration = .seconds(15)

    package let user: UserName
}
