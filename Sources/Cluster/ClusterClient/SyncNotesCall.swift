import Catalog
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Adds to what a drive's leader has noted about a sync client, and then reads from it.
@Wire package struct SyncNotesRequest: WireMessage, Equatable {
    /// The maximum length of each list.
    package static let maxCount = 16_384

    @Label("_") @Limit(Self.maxCount) package private(set) var notes: [SyncNote] = []
    /// The items to read.
    @Label("reading") @Limit(Self.maxCount) package private(set) var items: [ItemNumber] = []
    /// The path whose run to read: the latest that has started at one of these folders.
    @Label("below") @Limit(Self.maxCount) package private(set) var ancestors: [ItemNumber] = []
    @Label("in") package let drive: BucketName
    /// A hash that identifies the client and the drive.
    @Label("of") package let device: UInt64
}

/// What a leader has noted about the items in a request.
@Wire package struct SyncNotesPage: WireMessage, Equatable {
    package let position: SyncPosition
    /// The run, or `nil` unless the leader has every listing since its start.
    package let run: SyncRun?
    /// One entry for each requested item.
    @Limit(SyncNotesRequest.maxCount) package let items: [ItemNotes]
}

/// A `SyncNotesRequest` to the group that is thought to own the drive.
@Wire package struct SyncNotesCall: LeaderCall {
    package typealias Answer = SyncNotesPage
    package static let kind = MetaCallKind.syncNotes

    @Label("_") package let request: SyncNotesRequest
    @Label("to") package let group: GroupID

    package func matches(_ answer: Answer) -> Bool {
        answer.items.count == self.request.items.count
    }

    package func answer(
        from replicas: any LocalReplicas, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<Answer>? {
        self.isWithinLimits ? try await replicas.answer(self, by: deadline) : nil
    }
}
