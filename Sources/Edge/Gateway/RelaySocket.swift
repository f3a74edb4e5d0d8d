import Catalog
import ClusterClient
import DriveAccess
import Formats
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Synchronization

/// Connects an editor's WebSocket to the channel of its file. See ops/design/editing.md.
///
/// No frame passes in either direction without `Authorization.confirm`, so nothing else has to
/// notice a revocation. The watch only closes an idle socket early. Each direction holds one batch:
/// the socket isn't read, and the leader isn't asked, until the previous one has been passed on.
package final class RelaySocket {
    /// The result of the `receive` that runs in a task of its own.
    private final class Mailbox: Sendable {
        let result = Mutex<Result<RelayAnswer, any Error>?>(nil)
    }

    /// The close codes of RFC 6455 §7.4.1, and of IANA's registry.
    private enum CloseCode: UInt16 {
        case malformed = 1003
        case denied = 1008
        case reset = 1012
        case full = 1013
    }

    private struct MalformedFrameError: Error {}

    /// The kind of the message, and a member's ID.
    private static let headerBytes = 5
    /// After this much silence, the list is sent again. Browsers hide pongs from their pages.
    private static let heartbeatInterval: Duration = .seconds(10)
    /// The period of the check that nothing has asked for. Heartbeats have their own.
    private static let idleCheckPeriod: Duration = .seconds(300)

    private let request: any DriveRequest
    private let file: DriveItem
    private let member: RelayMember
    private let socket: WebSocketConnection
    private let watch: DriveWatch
    private let mailbox = Mailbox()
    private var pushing: PushSocket?
    private var membership: RelayMembership?
    private var list = ""
    /// The file's name for the audit log, until the member's first message has been recorded.
    private var unauditedName: String?
    private var lastSent: Instant
    /// When access is checked because the watch has reported a change.
    private var plannedCheck: Instant?

    private var loop: any EventLoop { self.request.exchange.loop }

    /// Upgrades a request to the WebSocket of a file's channel, which outlives the call.
    ///
    /// - Throws: A `DriveRefusal` unless the request may write the file, 400 if it isn't a
    ///   handshake, or 429 if too many arrive.
    package static func open(
        _ file: DriveItem, as member: RelayMember, for request: any DriveRequest, _ gateway: Gateway
    ) async throws {
        let (exchange, drives) = (request.exchange, request.drives)
        try await gateway.admitListener(exchange)
        let subject = try request.subject
        let item = try await drives.requireEditing(file, by: subject, deadline: request.deadline)
        if member.user == nil {
            // The drive must know before any user's browser can get, and save, the visitor's text.
            let visit = AdmitVisitor(to: ItemPath(from: file.number), in: file.drive, by: subject)
            _ = try await drives.change(visit, deadline: request.deadline)
        }
        let watch = drives.watchers.makeWatch()
        try await Self.follow(file, with: watch, for: request, since: exchange.began)
        var isPushing = false
        defer { if !isPushing { watch.end() } }
        guard let socket = try await exchange.switchToWebSocket() else { return }
        isPushing = true
        // A member can get the text from its peers, so this may be the only trace of its read.
        drives.reads.note(item, in: file.drive, by: subject, on: exchange.loop)
        socket.binaryBatchLimit = (
            sizeBytes: RelayMessage.batchBytes, count: RelayMessage.maxBatchCount
        )
        let relay = RelaySocket(request, file, member, socket, watch)
        relay.unauditedName = item.name.description
        relay.pushing = request.push(to: socket, on: watch, due: exchange.loop.now) {
            do { return try await relay.step() } catch {
                try await relay.close(after: error)
                throw error
            }
        }
        relay.pushing?.onClose {
            guard let membership = relay.membership else { return }
            exchange.loop.spawn { await membership.leave() }
        }
    }

    private init(
        _ request: any DriveRequest, _ file: DriveItem, _ member: RelayMember,
        _ socket: WebSocketConnection, _ watch: DriveWatch
    ) {
        self.request = request
        self.file = file
        self.member = member
        self.socket = socket
        self.watch = watch
        self.lastSent = request.exchange.loop.now
    }

    private static func follow(
        _ file: DriveItem, with watch: DriveWatch, for request: any DriveRequest,
        since start: Instant
    ) async throws {
        let topics = try await request.userDrives.watched([file]).flatMap(\.topics)
        try await request.follow(topics + [.links(in: file.drive)], with: watch, since: start)
    }

    /// Does what is due, and returns when it must run again at the latest.
    private func step() async throws -> Instant {
        let membership = try await self.joined()
        try await self.forward(to: membership)
        if let result = self.mailbox.result.withLock({ $0.take() }) {
            try await self.deliver(result.get())
            self.receive(from: membership)
        }
        if let planned = self.plannedCheck, self.loop.now >= planned {
            let start = self.loop.now
            try await self.request.exchange.authorization.recheck(by: self.request.deadline)
            try await Self.follow(self.file, with: self.watch, for: self.request, since: start)
            self.plannedCheck = nil
        }
        // The check waits until the cached credentials from before the change have expired.
        if self.plannedCheck == nil, !self.watch.takeChanges().isEmpty {
            self.plannedCheck = self.loop.now + Authorization.period
        }
        return self.plannedCheck ?? self.loop.now + Self.idleCheckPeriod
    }

    private func joined() async throws -> RelayMembership {
        if let known = self.membership { return known }
        let membership = try await RelayMembership(
            of: self.member, in: self.file, self.request.drives.objects.metadata.cluster,
            deadline: self.request.deadline)
        self.membership = membership
        self.receive(from: membership)
        return membership
    }

    private func receive(from membership: RelayMembership) {
        let (mailbox, pushing) = (self.mailbox, self.pushing)
        self.loop.spawn {
            let result: Result<RelayAnswer, any Error>
            do { result = .success(try await membership.receive()) } catch {
                result = .failure(error)
            }
            mailbox.result.withLock { $0 = result }
            pushing?.wake()
        }
    }

    /// Passes the frames that have arrived on to the leader.
    private func forward(to membership: RelayMembership) async throws {
        let messages = try self.socket.takeBinaries().map { frame -> RelayMessage in
            // A frame is one byte for `isDirect`, a member's ID in four big-endian bytes, and the
            // payload.
            guard frame.count >= Self.headerBytes, frame[0] <= 1 else {
                throw MalformedFrameError()
            }
            let member = frame[1..<Self.headerBytes].reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
            return RelayMessage(
                isDirect: frame[0] == 1, member: member, payload: Array(frame[Self.headerBytes...]))
        }
        guard !messages.isEmpty else { return }
        try await self.request.confirmCredential()
        try self.auditEdit()
        let pause = try await membership.send(messages)
        if pause > .zero { try await self.loop.sleep(for: pause) }
    }

    /// Records the member's first message as an edit. Its peers save its changes in their own
    /// names, and the relay doesn't know which messages change the text.
    private func auditEdit() throws {
        let (subject, drives) = (try self.request.subject, self.request.drives)
        guard let name = self.unauditedName.take(), let origin = subject.origin else { return }
        let entry = AuditEntry(
            .changed, by: subject.user, from: origin, at: drives.environment.wallClock,
            item: self.file.number, name: name)
        drives.reads.note(entry, in: self.file.drive, on: self.loop)
    }

    /// Sends a batch to the client. The list comes first, so that a newcomer is known when it asks.
    private func deliver(_ answer: RelayAnswer) async throws {
        if let id = answer.id, !answer.members.isEmpty {
            let members = answer.members.map { self.describe($0) }
            let list: JSONValue = ["you": .number("\(id)"), "members": .array(members)]
            self.list = String(repairing: list.bytes)
        }
        if !answer.members.isEmpty || self.loop.now >= self.lastSent + Self.heartbeatInterval {
            try await self.request.send([self.list], to: self.socket)
            self.lastSent = self.loop.now
        }
        for message in answer.messages {
            var frame: [UInt8] = [message.isDirect ? 1 : 0]
            for shift in [24, 16, 8, 0] {
                frame.append(UInt8(truncatingIfNeeded: message.member >> shift))
            }
            try await self.request.confirmCredential()
            try await self.socket.send(binary: frame + message.payload)
            self.lastSent = self.loop.now
        }
    }

    /// Returns an entry of the list. A visitor gets no username, since users sign in with those.
    private func describe(_ other: RelayMember) -> JSONValue {
        let id = JSONValue.number("\(other.id)")
        let user: String? = self.member.user == nil ? nil : other.user?.text
        let name = JSONValue.text(other.name.isEmpty ? user ?? "Editor" : other.name)
        guard let user else { return ["id": id, "name": name] }
        return ["id": id, "name": name, "user": .text(user)]
    }

    private func close(after error: any Error) async throws {
        // A frame may have been sent in part.
        if error is StreamError { return }
        var code = CloseCode.reset
        if error is MalformedFrameError { code = .malformed }
        if error as? ClusterError == .overloaded(.relay) { code = .full }
        if self.request.exchange.authorization.denial != nil { code = .denied }
        try await self.socket.sendClose(code: code.rawValue)
    }
}
