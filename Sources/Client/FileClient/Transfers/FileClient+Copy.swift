import HTTPSyntax
import Primitives

extension FileClient {
    /// Copies the source object, and every object in the folder of that name, on the server. A
    /// failure of one object is reported and counted, and the others continue.
    ///
    /// - Parameter removing: Whether to remove each source after copying it, if it is unchanged.
    /// - Throws: `.noSuchObject`, `.copyIntoItself`, or an error that would affect all objects.
    package func copy(
        _ plan: CopyPlan, removing: Bool, filter: PathFilter = .all, progress: TransferProgress,
        report: @escaping @Sendable (TransferEvent) -> Void
    ) async throws(FileClientError) {
        let plan = plan.throughOneAPI
        var transfer = Transfer(progress: progress, report: report)
        transfer.options.filter = filter
        try await self.store(of: plan.destination).prepare(plan.destination)
        try await self.forEachObject(
            at: plan.source, transfer,
            folderError: plan.isIntoItself
                ? .copyIntoItself(plan.source, into: plan.destination) : nil
        ) { object async throws(FileClientError) in
            try await self.permits.holding { () async throws(FileClientError) in
                try await self.copy(object, by: plan, removing: removing)
            }
            progress.moved(Int(clamping: object.sizeBytes))
            progress.finished()
        }
    }

    private func copy(
        _ object: RemoteObject, by plan: CopyPlan, removing: Bool
    ) async throws(FileClientError) {
        let source = plan.source.with(key: object.key)
        guard let target = plan.place(of: object.key) else { throw .noSuchObject(source) }
        guard target.key.utf8.count <= RemotePath.keyLimitBytes else { throw .keyTooLong(target) }
        guard target != source else { throw .copyOntoItself(source) }
        guard (source.home == .bucket) == (target.home == .bucket) else {
            throw .refused(
                EdgeRefusal(
                    status: Status.conflict.rawValue, code: "not-copied",
                    message: "cannot copy between a bucket and a shared drive "
                        + "(\(target)); download the file and upload it instead"),
                subject: source.description)
        }
        let store = self.store(of: source)
        try await store.copy(object, at: source, to: target)
        if removing { try await store.remove(object, at: source) }
    }
}
