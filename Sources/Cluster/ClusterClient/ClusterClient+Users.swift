import Catalog
import IORuntime
import PeerTransport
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
        func request(group: GroupID, timeouts: Int) async throws(ClusterError) -> any WireMessage {
            try await check?()
            return UserCommandRequest(
                group: group, secret: secret, command: bytes,
                deadline: self.clock.commandDeadline(after: timeouts))
        }
        return try await self.callOwner(
            of: slot, MetaCallKind.userCommand, deadline: deadline, each: request
        ) { (answer: UserCommandAnswer) -> OwnerReply<C.Outcome?> in
            switch answer {
            case .forbidden: return .leader(.answer(nil))
            case .decided(.refused(let refusal)): return .leader(.refused(refusal))
            case .decided(.applied(_, let results)):
                guard let result = results.first else {
                    return .leader(.malformed("no result"))
                }
                if let outcome = result.read(as: C.Outcome.self) {
                    return .leader(.answer(outcome))
                }
                if case .slotNotOwned? = result.read(as: CommandRefusal.self) {
                    return .slotNotOwned
                }
                return .leader(.malformed("unexpected command result: \(result)"))
            }
        }
    }

    /// Records a share notice in the recipient's group, then removes it from the drive's group.
    package func deliver(_ notice: ShareNotice, deadline: Instant) async throws(ClusterError) {
        _ = try await self.submit(RecordShare(notice), deadline: deadline)
        _ = try await self.submit(ConfirmNotice(notice), deadline: deadline)
    }

    /// The result of a sign-in. See `SignInResponse`.
    package enum SignIn: Equatable, Sendable {
        case signedIn
        case wrongPassword
        case tooManyAttempts(waitSeconds: UInt32)
        case codeNeeded
        case twoFactorRequired
    }

    /// Signs a user in at the leader of the user's group. Throws as `query` does.
    ///
    /// - Parameter request: Builds the request for that group.
    package func signIn(
        _ user: UserName, deadline: Instant, _ request: (GroupID) -> SignInRequest
    ) async throws(ClusterError) -> SignIn {
        func attempt(group: GroupID, timeouts: Int) -> any WireMessage {
            var request = request(group)
            request.deadline = self.clock.commandDeadline(after: timeouts)
            return request
        }
        return try await self.callOwner(
            of: user.slot, MetaCallKind.signIn, deadline: deadline, each: attempt
        ) { (answer: SignInResponse) -> OwnerReply<SignIn> in
            switch answer {
            case .signedIn: .leader(.answer(.signedIn))
            case .wrongPassword: .leader(.answer(.wrongPassword))
            case .tooManyAttempts(let seconds):
                .leader(.answer(.tooManyAttempts(waitSeconds: seconds)))
            case .codeNeeded: .leader(.answer(.codeNeeded))
            case .twoFactorRequired: .leader(.answer(.twoFactorRequired))
            case .slotNotOwned: .slotNotOwned
            case .refused(let refusal): .leader(.refused(refusal))
            }
        }
    }

    /// Generates a credential without storing it. Throws as `query` does.
    package func generate(
        _ credential: NewCredential, deadline: Instant
    ) async throws(ClusterError) -> GeneratedCredential {
        let head = GenerateCredentialRequest(credential).encoded
        return try await self.callLeader(
            of: .system, PeerRequest(kind: MetaCallKind.generateCredential, head: head),
            deadline: deadline
        ) { (answer: GenerateCredentialResponse) in
            switch answer {
            case .generated(let credential): .answer(credential)
            case .refused(let refusal): .refused(refusal)
            }
        }
    }

    /// Sends a request to the leader of the drive's group, following slot moves. Throws as `query`
    /// does.
    package func syncNotes(
        _ request: SyncNotesRequest, deadline: Instant
    ) async throws(ClusterError) -> SyncNotesPage {
        while true {
            let group = try await self.owner(of: request.drive.slot, deadline: deadline)
            let head = SyncNotesCall(request, to: group).encoded
            let page: SyncNotesPage? = try await self.callLeader(
                of: group, PeerRequest(kind: MetaCallKind.syncNotes, head: head), deadline: deadline
            ) { (answer: SyncNotesResponse) in
                switch answer {
                case .page(let page):
                    page.items.count == request.items.count
                        ? .answer(page) : .malformed("the notes do not match the request")
                case .slotNotOwned: .answer(nil)
                case .refused(let refusal): .refused(refusal)
                }
            }
            if let page { return page }
            try await self.slotMoved(deadline: deadline)
        }
    }
}
