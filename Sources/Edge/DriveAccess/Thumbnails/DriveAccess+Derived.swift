import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import Synchronization

/// A PDF or a text that is ready to be stored.
struct DerivedContent: Sendable {
    var bytes: [UInt8] = []
    var filter: [UInt8] = []
    var isTruncated = false
    /// The revision for which the filter was built, which an upgrade's confirmation may outdate.
    var revision: UInt16?
    var encoding: ChosenEncoding?

    func derivation(failure: DecodeFailure? = nil) -> Derivation {
        Derivation(
            revision: self.revision ?? Coverage.currentRevision, failure: failure,
            isTruncated: self.isTruncated, filter: self.filter, encoding: self.encoding)
    }
}

extension DriveAccess {
    /// How often a request checks whether another has finished decoding.
    static let attemptPollInterval: Duration = .milliseconds(20)
    private static let derivedChunkBytes = 4 << 20

    /// Returns the stored result for `file`, or `nil` if it has no bytes. If it is missing, runs
    /// `job` on `source`, and stores what `finish` returns for the output, or the failure.
    ///
    /// The caller has checked the right to read the file, and holds none of the decoder's permits.
    ///
    /// - Parameter deadline: How long to wait for a process.
    /// - Throws: `DecodeError`, also for a failure that was stored earlier.
    func derive(
        _ kind: DerivedKind, of file: FoundObject, from source: FoundObject, by job: DecoderJob,
        in drive: BucketName, on loop: any EventLoop, startingBy deadline: Instant,
        finish: @escaping @Sendable ([UInt8]) async throws -> DerivedContent
    ) async throws -> FoundObject? {
        let (shared, manifest) = (self.asSystem, file.head.manifest)
        let query = DerivedQuery(kind, of: manifest, in: drive)
        var found = try await self.query(query, deadline: self.stepDeadline)
        if found == .missing {
            let content = ThumbnailDecoder.Content(drive: drive, manifest: manifest, kind: kind)
            try await self.decodeOnce(content, on: loop, startingBy: deadline) {
                try await shared.query(query, deadline: shared.stepDeadline) == .missing
            } work: { permit in
                // The permit is held until the output is stored, which bounds the memory of
                // outputs.
                let began = loop.now
                defer { shared.release(permit, after: loop.now - began) }
                let reader = try await ReadPermission(forSystemIn: drive, shared, on: loop)
                    .open(source)
                let result = try await shared.thumbnails.perform(job, on: reader, in: drive)
                if let error = result.error, error.failure == nil { throw error }
                var derived = DerivedContent()
                if let output = result.records.first { derived = try await finish(output) }
                try await shared.storeDerived(
                    derived, as: kind, of: file, in: drive, on: loop,
                    failure: result.error?.failure)
            }
            found = try await self.query(query, deadline: self.stepDeadline)
        }
        switch found {
        case .stored(let object): return object
        case .empty: return nil
        case .failed(let failure): throw DecodeError.failed(failure)
        case .noSpace: throw DecodeError.lacksResources
        case .missing: throw ThumbnailDecoder.failure
        }
    }

    /// Stores a result for a file, unless it has one or is gone.
    ///
    /// - Throws: `DecodeError.lacksResources` if the drive refuses it.
    func storeDerived(
        _ content: DerivedContent, as kind: DerivedKind, of file: FoundObject, in drive: BucketName,
        on loop: any EventLoop, failure: DecodeFailure? = nil
    ) async throws {
        let derivation = content.derivation(failure: failure)
        let chunks = stride(from: 0, to: content.bytes.count, by: Self.derivedChunkBytes).map {
            Array(content.bytes[$0...].prefix(Self.derivedChunkBytes))
        }
        let outcome = try await self.commitDerived(chunks, in: drive, on: loop) {
            StoreDerived(
                kind, of: file.head.manifest, in: drive, derivation: derivation, content: $0)
        }
        if outcome == .thumbnailUnusable { throw DecodeError.lacksResources }
    }

    /// Waits for a process, and runs `work` unless another request has stored the result.
    ///
    /// A request joins only an attempt that is running, never one that waits in another's queue.
    func decodeOnce(
        _ content: ThumbnailDecoder.Content, on loop: any EventLoop, startingBy deadline: Instant,
        isMissing: @Sendable () async throws -> Bool,
        work: @escaping @Sendable (FairBudget.Permit) async throws -> Void
    ) async throws {
        let (decoder, permits) = (self.thumbnails, self.thumbnails.permits)
        while true {
            var hasJoined = false
            while decoder.running.withLock({ $0.contains(content) }) {
                guard loop.now < deadline, !Task.isCancelled, !TenantContext.current.isAbandoned()
                else { throw OverloadError(.thumbnails) }
                do { try await loop.sleep(for: Self.attemptPollInterval) } catch {}
                hasJoined = true
            }
            if hasJoined, try await !isMissing() { return }
            let permit = try await self.takeDecoder(on: loop, by: deadline)
            defer { permits.release(permit) }
            guard decoder.running.withLock({ $0.insert(content).inserted }) else { continue }
            defer { decoder.running.withLock { _ = $0.remove(content) } }
            guard try await isMissing() else { return }
            // The result is kept even if the client stops waiting for it.
            return try await TenantContext.current.detached.run { try await work(permit) }
        }
    }

    /// Waits for a decoder's permit. A thousand requests may wait, and each process may run for a
    /// minute, so none starts for a user who has lost access meanwhile.
    func takeDecoder(
        on loop: any EventLoop, by deadline: Instant
    ) async throws -> FairBudget.Permit {
        guard let permit = await self.thumbnails.permits.take(1, on: loop, by: deadline) else {
            throw OverloadError(.thumbnails)
        }
        do { try await self.authority.validate() } catch {
            self.thumbnails.permits.release(permit)
            throw error
        }
        return permit
    }

    /// Releases a decoder's permit, and charges its time to the tenant.
    func release(_ permit: FairBudget.Permit, after duration: Duration) {
        self.thumbnails.permits.release(permit, charging: Int(duration / .milliseconds(1)))
    }

    /// Writes the chunks of a result, if it has any, and submits the command that references them.
    func commitDerived<C: Command>(
        _ chunks: [[UInt8]], in drive: BucketName, on loop: any EventLoop,
        _ command: (ObjectContent?) -> C
    ) async throws -> StoreThumbnail.Outcome where C.Outcome == StoreThumbnail.Outcome {
        if chunks.isEmpty {
            return try await self.submit(command(nil), deadline: self.objects.callDeadline)
        }
        func store() async throws -> StoreThumbnail.Outcome {
            let bucket = try await self.open(drive, deadline: self.objects.callDeadline)
            let content = try await self.objects.bodies.write(
                chunks: chunks, in: bucket, on: loop, deadline: self.stepDeadline)
            return try await self.submit(command(content), deadline: self.objects.callDeadline)
        }
        let rule = self.objects.bodies.holderRule
        let outcome = try await store()
        guard outcome == .thumbnailUnusable else { return outcome }
        // The group may have learned of a drain before this edge.
        try await self.objects.bodies.agreeOnLayout(
            for: drive, on: loop, by: self.objects.callDeadline)
        guard self.objects.bodies.holderRule != rule else { return outcome }
        return try await store()
    }
}
