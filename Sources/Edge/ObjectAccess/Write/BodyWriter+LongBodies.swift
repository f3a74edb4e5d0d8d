import Catalog
import IORuntime
import Primitives
import Telemetry

/// Uploads for bodies with more chunks than one row may name.
extension BodyWriter {
    /// Opens an upload for the rest of a body.
    func openImplicitUpload(for purpose: BodyPurpose) async throws(AccessError) -> ImplicitUpload {
        let bucket = purpose.bucket.bucket
        let open = OpenUpload(
            bucket: bucket.name, key: purpose.key, sealedFor: bucket.version,
            attributes: purpose.attributes, isImplicit: true)
        let id = try await self.openUpload(
            open, of: purpose.bucket, deadline: self.callDeadline)
        return ImplicitUpload(name: UploadName(bucket: bucket.name, id: id), key: purpose.key)
    }

    /// Opens an upload of any kind.
    func openUpload(
        _ open: OpenUpload, of bucket: OpenBucket, deadline: Instant
    ) async throws(AccessError) -> UploadID {
        switch try await self.metadata.submit(open, deadline: deadline) {
        case .uploadOpened(let id): return id
        case .noSuchBucket: throw .noSuchBucket(open.bucket)
        case .bucketReplaced: throw self.buckets.bucketReplaced(bucket)
        }
    }

    /// Submits a command that makes an object or a part of a long body. If that certainly failed,
    /// gives the body's chunks up at once, because a full disk needs their room. After an unknown
    /// outcome they may belong to an object.
    ///
    /// - Parameter read: returns what the command stored, or throws why it stored nothing.
    package func submit<Asked: Command, Stored>(
        _ command: Asked, naming upload: ImplicitUpload, on loop: any EventLoop, deadline: Instant,
        read: (Asked.Outcome) throws(AccessError) -> Stored
    ) async throws(AccessError) -> Stored {
        let outcome: Asked.Outcome
        do throws(AccessError) {
            outcome = try await self.metadata.submit(command, deadline: deadline)
        } catch {
            switch error {
            case .diskFull, .unavailable, .overloaded: self.abandon(upload, on: loop)
            case .outcomeUnknown, .broken, .noSuchBucket, .noSuchKey, .noSuchVersion,
                .isDeleteMarker, .noSuchUpload,
                .bucketNotEmpty, .bucketTaken, .preconditionFailed, .forbidden, .unusablePath,
                .encodedContent,
                .bodyMismatch,
                .bodyIncomplete, .bodyTooLarge, .source, .unreadable, .quotaExceeded:
                break
            }
            throw error
        }
        do throws(AccessError) { return try read(outcome) } catch {
            self.abandon(upload, on: loop)
            throw error
        }
    }

    /// Ends the upload of a body that failed, without making the client wait. If this fails,
    /// metadata removes the upload later, like any that is abandoned.
    func abandon(_ upload: ImplicitUpload, on loop: any EventLoop) {
        self.counters.longBodiesAbandoned.add()
        _ = loop.spawn {
            do throws(AccessError) {
                _ = try await self.metadata.submit(
                    AbortUpload(upload: upload.name), deadline: self.callDeadline)
            } catch {}
        }
    }
}
