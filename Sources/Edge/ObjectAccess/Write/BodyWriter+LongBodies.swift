import Catalog
import IORuntime
import Primitives
import Telemetry

/// Implicit uploads, for bodies with more chunks than fit in one row.
extension BodyWriter {
    /// Opens an implicit upload for a body.
    func openImplicitUpload(for destination: BodyDestination) async throws -> ImplicitUpload {
        let bucket = destination.bucket.bucket
        let open = OpenUpload(
            bucket: bucket.name, key: destination.key, sealedFor: bucket.version,
            attributes: destination.attributes, isImplicit: true)
        let id = try await self.openUpload(
            open, of: destination.bucket, deadline: self.callDeadline)
        return ImplicitUpload(name: UploadName(bucket: bucket.name, id: id), bucket: bucket)
    }

    /// Opens an implicit or a multipart upload.
    func openUpload(
        _ open: OpenUpload, of bucket: OpenBucket, deadline: Instant
    ) async throws -> UploadID {
        switch try await self.metadata.submit(open, deadline: deadline) {
        case .uploadOpened(let id): return id
        case .tooManyFiles: throw AccessError.tooManyFiles
        case .noSuchBucket: throw AccessError.noSuchBucket(open.bucket)
        case .bucketReplaced: throw self.buckets.bucketReplaced(bucket)
        }
    }

    /// Submits a command that turns an implicit upload into an object or a part.
    ///
    /// If the command definitely failed, aborts the upload at once, because a full disk needs the
    /// space. After an unknown outcome the upload is left alone, since its chunks may belong to an
    /// object.
    ///
    /// - Parameter read: Returns what the command stored, or throws if it was refused.
    package func submit<C: Command, Stored>(
        _ command: C, referencing upload: ImplicitUpload, on loop: any EventLoop, deadline: Instant,
        read: (C.Outcome) throws -> Stored
    ) async throws -> Stored {
        let outcome: C.Outcome
        do {
            outcome = try await self.metadata.submit(command, deadline: deadline)
        } catch {
            switch error {
            case AccessError.diskFull, AccessError.unavailable, is Denial:
                self.abandon(upload, on: loop)
            default: break
            }
            throw error
        }
        do { return try read(outcome) } catch {
            self.abandon(upload, on: loop)
            throw error
        }
    }

    /// Aborts the upload of a failed body in the background. If that fails too, metadata eventually
    /// removes it like any other abandoned upload.
    package func abandon(_ upload: ImplicitUpload, on loop: any EventLoop) {
        self.counters.longBodiesAbandoned.add()
        self.discard(upload.parts.sizeBytes, sentTo: upload.bucket)
        _ = loop.spawn {
            do {
                // Without the authorization, which may be why the body failed.
                _ = try await Metadata.system(self.cluster).submit(
                    AbortUpload(upload: upload.name), deadline: self.callDeadline)
            } catch {}
        }
    }
}
