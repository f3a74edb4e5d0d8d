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
        try await self.objects.ensureBucket(of: plan.destination)
        try await self.forEachObject(
            at: plan.source, filter, progress, report: report,
            folderError: plan.isIntoItself
                ? .copyIntoItself(plan.source, into: plan.destination) : nil
        ) { object async throws(FileClientError) in
            try await self.slots.holding { () async throws(FileClientError) in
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
        try await self.objects.copy(
            source, etag: object.etag, sizeBytes: object.sizeBytes, to: target)
        if removing { try await self.objects.remove(source, etag: object.etag) }
    }
}
