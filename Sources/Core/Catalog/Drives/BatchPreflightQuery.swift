import OrderedStorage
import Primitives
import Wire

/// Answers an `UploadPreflightQuery` for each file of a `PutFiles`.
@Wire public struct BatchPreflightQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 211, mayAnswerFromMemory: false)

    @Wire public struct File: WireMessage, Equatable {
        @Label("_") public let sizeBytes: UInt64
        @Label("_") public let path: ItemPath
        @Label("_") public let precondition: ItemPrecondition
    }

    @Label("_") @Limit(CatalogLimits.filesPerCommand) public let files: [File]
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject
    /// The time at which to check locks.
    @Label("at") public let now: Timestamp

    public func answer(in drive: DriveView, from view: CatalogView) throws -> BatchPreflight {
        var budget = PageBudget(self.files.count, in: view)
        var answers: [UploadPreflight] = []
        for file in self.files where !budget.isSpent {
            let query = UploadPreflightQuery(
                for: file.sizeBytes, at: file.path, in: self.drive, by: self.subject, now: self.now,
                precondition: file.precondition, createsParents: true)
            let answer: UploadPreflight = try query.answer(in: drive, from: view)
            budget.step(adding: answer, to: &answers)
        }
        return BatchPreflight(files: answers)
    }
}

/// The result of a `BatchPreflightQuery`.
@Wire public struct BatchPreflight: WireMessage, Equatable {
    /// The answers for the first files, and for at least one.
    @Limit(CatalogLimits.filesPerCommand) public let files: [UploadPreflight]
}
