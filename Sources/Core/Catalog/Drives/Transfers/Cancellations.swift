import OrderedStorage
import Primitives
import Wire

/// The users who have just canceled an upload of a file by `DELETE /files/{id}`.
///
/// That call cancels the user's uploads, and deletes the file if there are none. Suppose Ada starts
/// to replace `a.txt`, cancels, and misses the response. Her retry finds no upload, and only this
/// row keeps it from deleting the file. It is written before the upload is aborted.
@Wire public struct Cancellations: WireMessage, Equatable {
    static let lifetime: Duration = .seconds(600)
    static let maxUsers = 32

    @Limit(Self.maxUsers) public let users: [UserName]
    public let expires: Timestamp
}

/// Adds an upload's user to the `Cancellations` of its file, if that exists.
@Wire public struct RecordCancellation: Command {
    public static let rules = CommandRules(
        tag: 320, scope: .dataGroups, proposer: .edge, isIdempotent: true)
    public typealias Outcome = AdvanceWork.Outcome

    @Label("of") public let upload: UploadName

    public var slot: Slot? { self.upload.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard try entry.view.clusterVersion() >= .release04,
            let upload = try entry.view.fileUpload(self.upload),
            let file = try entry.view.drive(self.upload.bucket)
                .item(upload.finished?.item ?? upload.item)
        else { return .workRecorded }
        let key = Tables.cancellations[self.upload.bucket, file.number]
        let others = try entry.view.get(key)?.users.filter { $0 != upload.user } ?? []
        let row = Cancellations(
            users: Array(others.suffix(Cancellations.maxUsers - 1)) + [upload.user],
            expires: entry.now + Cancellations.lifetime)
        try entry.set(key, to: row)
        return .workRecorded
    }
}

/// Returns a file's `Cancellations`. The caller checks their expiry, because a group's time doesn't
/// advance while the group is idle.
@Wire public struct CancellationsQuery: Query {
    public static let rules = QueryRules(tag: 169, mayAnswerFromMemory: false)

    @Label("of") public let file: DriveItem

    public var slot: Slot? { self.file.drive.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Cancellations> {
        QueryResult(try view.get(Tables.cancellations[self.file.drive, self.file.number]))
    }
}
