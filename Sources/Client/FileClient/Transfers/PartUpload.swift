import IORuntime

/// An open upload in parts, to a bucket or a drive. `sendParts` is the loop that they all share.
protocol PartUpload: Sendable {
    associatedtype Part: Sendable
    /// What the server answers to a part.
    associatedtype Receipt: Sendable
    associatedtype Stored

    var client: FileClient { get }
    var tally: PartTally { get }
    /// Whether a later run would find the upload, and have a use for it.
    var isResumable: Bool { get }

    /// Returns the next part to send, or `nil` after the last.
    mutating func nextPart() async throws(FileClientError) -> Part?
    /// Sends a part, and counts it in `tally`. Several calls run at the same time.
    func send(_ part: Part) async throws(FileClientError) -> Receipt
    /// Stores the file, given the receipts in the order of the parts.
    func complete(_ receipts: [Receipt]) async throws(FileClientError) -> Stored
    /// Deletes the upload. If that fails, the cluster does so a week after the last part.
    func abort() async
}

extension PartUpload {
    /// Sends the parts, in parallel and across edges, and completes the upload. After an error, the
    /// upload is aborted unless a later run can resume it.
    ///
    /// - Parameter sizeBytes: See `FileClient.withPermits`.
    func sendParts(ofBytes sizeBytes: UInt64 = .max) async throws(FileClientError) -> Stored {
        var rest = self
        do throws(FileClientError) {
            let receipts = try await self.client.withPermits(
                ofBytes: sizeBytes,
                next: { () async throws(FileClientError) in try await rest.nextPart() }
            ) { (part) async throws(FileClientError) in try await self.send(part) }
            let stored = try await self.complete(receipts)
            self.tally.end(isWhole: true)
            return stored
        } catch {
            let isResumable = self.isResumable && !error.endsUpload
            self.tally.end(isWhole: false, isResumable: isResumable)
            // This task may have been canceled, and could then send nothing.
            if !isResumable { await self.client.edges.loop.spawn { await self.abort() }.finished() }
            throw error
        }
    }
}

extension FileClientError {
    /// Whether the error makes the uploaded parts useless to a later run.
    fileprivate var endsUpload: Bool {
        if case .refused(let refusal, _) = self {
            return ["NoSuchUpload", "changed", "content-mismatch", "upload-completed"]
                .contains(refusal.code)
        }
        if case .changedWhileSent = self { return true }
        return false
    }
}
