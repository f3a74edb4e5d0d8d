import Primitives

extension FileClient {
    /// Copies the object with the key `source.key`, and all objects in the folder of that name,
    /// inside the cluster. With `removing`, removes each source after its copy, if it is still the
    /// version that was copied.
    ///
    /// Reports and counts an object that cannot be copied, and continues with the others.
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
            progress.moved(Int(object.sizeBytes))
            progress.finished()
        }
    }

    private func copy(
        _ object: ListedObject, by plan: CopyPlan, removing: Bool
    ) async throws(FileClientError) {
        let source = plan.source.with(key: object.key)
        guard let target = plan.place(of: object.key) else { throw .nothingThere(source) }
        guard target.key.utf8.count <= RemotePath.keyLimitBytes else { throw .keyTooLong(target) }
        guard target != source else { throw .copyOntoItself(source) }
        try await self.objects.copy(
            source, etag: object.etag, sizeBytes: object.sizeBytes, to: target)
        if removing { try await self.objects.remove(source, etag: object.etag) }
    }
}
