import Catalog
import DriveAccess
import HTTPSyntax
import ObjectAccess
import Primitives

/// A request that works on drives. It supplies the subject, event loop and deadline of each call.
///
/// Errors are those of `DriveAccess`.
package protocol DriveRequest {
    var exchange: APIExchange { get }
    /// The drives, bound to the request's authorization.
    var drives: DriveAccess { get }
    /// The identity that drives check permissions against.
    var subject: Subject { get throws }
}

extension DriveRequest {
    /// The deadline for a call that starts now.
    package var deadline: Instant { self.exchange.deadline }

    /// Returns a handle on a drive, for the request's user.
    package func drive(_ name: BucketName) throws -> DriveHandle {
        let exchange = self.exchange
        return self.drives.drive(name, for: try self.subject, deadline: exchange.deadline)
    }

    /// The user's shares and team drives, for one operation that starts now.
    package var userDrives: UserDrives {
        get throws { UserDrives(of: try self.subject, self.drives, deadline: self.deadline) }
    }

    /// Submits a command and returns its outcome.
    package func submit<C: Command>(_ command: C) async throws -> C.Outcome {
        try await self.drives.submit(command, deadline: self.deadline)
    }

    /// Runs a query on the group of a drive or user.
    package func query<Q: Query>(_ query: Q) async throws -> Q.Answer {
        try await self.drives.query(query, deadline: self.deadline)
    }

    /// Stores a file, and returns once it is durable.
    package func store(
        _ body: any BodySource, _ upload: DriveAccess.Upload,
        reconsider: DriveAccess.Reconsider = { _ in nil }
    ) async throws -> LocatedItem {
        var upload = upload
        upload.isUnderWay = !self.exchange.head.expectsContinue
        return try await self.drives.store(
            body, upload, on: self.exchange.loop, deadline: self.deadline, reconsider: reconsider)
    }
}
