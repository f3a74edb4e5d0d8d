import Catalog
import IORuntime
import Primitives
import Wire

/// Calls about users, their credentials and their devices.
extension ClusterClient {
    /// Submits a command that needs a user's authorization. It must be idempotent and belong to a
    /// slot.
    ///
    /// - Parameters:
    ///   - secret: The user's session or invitation token.
    ///   - check: Decides before each attempt whether the command is still wanted.
    /// - Returns: The outcome, or `nil` if the user is not authorized.
    /// - Throws: `ClusterError.unavailable` at the deadline, `.diskFull` if the group has no space,
    ///   or `.malformed` if the result is a refusal.
    package func submit<C: Command>(
        _ command: C, with secret: String, deadline: Instant, check: CommandGuard? = nil
    ) async throws(ClusterError) -> C.Outcome? {
        guard let slot = command.slot, C.rules.isIdempotent else {
            brokenInvariant("a user's command belongs to a slot and is idempotent")
        }
        let bytes = CatalogCommand(command).encoded
        let answer = try await self.callOwner(of: slot, as: CallClass(C.rules), deadline: deadline)
        {
            (group, timeouts) async throws(ClusterError) in
            try await check?()
            return UserCommandRequest(
                group: group, secret: secret, command: bytes,
                deadline: self.clock.commandDeadline(after: timeouts))
        }
        guard case .decided(let result) = answer else { return nil }
        if let outcome = result.read(as: C.Outcome.self) { return outcome }
        throw .malformed("unexpected command result: \(result)")
    }

    /// Records a share notice in the recipient's group, then removes it from the drive's group.
    package func deliver(_ notice: ShareNotice, deadline: Instant) async throws(ClusterError) {
        _ = try await self.submit(RecordShare(notice), deadline: deadline)
        _ = try await self.submit(ConfirmNotice(notice), deadline: deadline)
    }

    /// Signs a user in at the leader of the user's group. Throws as `query` does.
    ///
    /// - Parameter request: Builds the request for that group.
    package func signIn(
        _ user: UserName, deadline: Instant, _ request: (GroupID) -> SignInRequest
    ) async throws(ClusterError) -> SignInResponse {
        try await self.callOwner(of: user.slot, as: .commands, deadline: deadline) {
            group, timeouts in
            var request = request(group)
            request.deadline = self.clock.commandDeadline(after: timeouts)
            return request
        }
    }

    /// Generates a credential without storing it. Throws as `query` does.
    package func generate(
        _ credential: NewCredential, deadline: Instant
    ) async throws(ClusterError) -> GeneratedCredential {
        try await self.callLeader(
            of: .system, GenerateCredentialRequest(credential), deadline: deadline)
    }

    /// Sends a request to the leader of the drive's group, following slot moves. Throws as `query`
    /// does.
    package func syncNotes(
        _ request: SyncNotesRequest, deadline: Instant
    ) async throws(ClusterError) -> SyncNotesPage {
        let isBulk = request.notes.count + request.items.count > CatalogLimits.listPage
        let kind: CallClass = isBulk ? .bulk : .lookups
        return try await self.callOwner(of: request.drive.slot, as: kind, deadline: deadline) {
            group, _ in
            SyncNotesCall(request, to: group)
        }
    }
}
