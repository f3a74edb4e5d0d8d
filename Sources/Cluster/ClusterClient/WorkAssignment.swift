import Catalog
import Primitives
import Wire

/// Asks an edge to attempt tasks. Their leader repeats it until a `ReportWork` has changed them.
@Wire package struct WorkAssignment: WireMessage, Equatable {
    package let work: DriveWork
    @Limit(ReportWork.maxTasks) package let tasks: [WorkTask]
}
