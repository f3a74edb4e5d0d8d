import Formats

extension RemoteFolder {
    /// Downloads versions of files of at most `maxSmallFileBytes`, 1,000 per request. After a
    /// broken connection it continues with the first missing file.
    ///
    /// - Returns: Each file's content, which the caller should verify, or its refusal: 404 if the
    ///   version no longer exists or the file is in the trash.
    package func fetch(
        _ files: [(number: UInt64, version: String)]
    ) async throws(FileClientError) -> [Result<[UInt8], EdgeRefusal>] {
        var results: [Result<[UInt8], EdgeRefusal>] = []
        var attempts = self.client.edges.attempts()
        while results.count < files.count {
            let wanted = files[results.count...].prefix(BatchRequest.maxChanges)
            let response = try await FetchResponse(
                wanted.map { ["id": .text(self.id($0.number)), "version_id": .text($0.version)] },
                life: self.life, about: self.id(self.number), through: self.client.edges,
                &attempts)
            for _ in wanted {
                guard let result = try await response.smallFile() else { break }
                results.append(result)
                attempts.progressed()
            }
            try await response.finish(&attempts)
        }
        return results
    }
}
