import Catalog
import Primitives
import TestSupport
import Testing

@Suite struct OutboxTests {
    private static let (address, hash) = (EmailTests.address, UsersTests.token(9))
    private static let root = DriveItem(.root, in: ada.drive)
    private static let sample = QueuedMail(
        id: 7, user: ada, recipient: address, epoch: 1, queued: Timestamp(milliseconds: 5),
        content: .event(.signedIn, detail: "phone"))

    static let samples: [any Command] = [
        QueueMail(.shareLink(hash, root), for: ada, to: [address]), RequestPasswordReset(of: ada),
        IssueMailToken(hash, for: sample), RemoveMail(sample),
    ]
    static let queries: [any Query] = [
        MailTokenQuery(hash, in: ada.slot), ItemRoleQuery(root, for: ada),
    ]

    /// Writes a row into each of the outbox's tables.
    static func addRows(to world: DriveWorld) throws {
        var changes = UserChanges()
        changes.email = Self.address.text
        try world.send(ChangeUser(world.owner, changes))
        try world.send(QueueMail(.token(.confirmation), for: world.owner, to: [Self.address]))
        let mail = try world.group.view.queuedMail(limit: 100).first { $0.user == world.owner }
        try expectEqual(world.send(IssueMailToken(Self.hash, for: unwrap(mail))), .tokenIssued)
    }

    private let world: DriveWorld

    init() throws {
        self.world = try DriveWorld()
        try self.send(EmailTests.change(Self.address.text, confirms: true))
    }

    /// Uses no command stream, which would expire as time passes.
    @discardableResult
    private func send<C: Command>(_ command: C) throws -> C.Outcome {
        let outcome: C.Outcome? = try self.world.group.apply(operation: command)
        return unwrap(outcome)
    }

    private func queued() throws -> [QueuedMail] {
        try self.world.group.view.queuedMail(limit: 999)
    }

    private func sendLinks(_ numbers: Range<Int>) throws -> QueueMail.Outcome {
        let addresses = numbers.map { unwrap(EmailAddress("\($0)@example.com")) }
        return try self.send(
            QueueMail(.shareLink(Self.hash, Self.root), for: ada, to: addresses))
    }

    /// Asks for a reset, and does what the leader does. Returns whether there was a mail.
    @discardableResult
    private func mailReset(_ hash: TokenHash = Self.hash) throws -> Bool {
        try self.send(RequestPasswordReset(of: ada))
        guard let mail = try self.queued().first(where: { $0.content == .token(.reset) }) else {
            return false
        }
        try self.send(IssueMailToken(hash, for: mail))
        try self.send(RemoveMail(mail))
        return true
    }

    private func reset(with hash: TokenHash = Self.hash, to byte: UInt8 = 1) throws -> Bool {
        let password = PasswordRecord(
            salt: [byte], costBits: 1, sha256: Array(repeating: byte, count: 32))
        return try self.send(AcceptInvitation(hash, of: ada, password: password))
            == .passwordSet
    }

    @Test func `asking for a reset changes nothing, and a later request leaves the link valid`()
        throws
    {
        let before = try self.world.query(UserQuery(ada)).found
        try self.mailReset()
        try self.mailReset(UsersTests.token(8))
        try expectEqual(self.world.query(UserQuery(ada)).found, before)
        #expect(try self.reset())
        #expect(try !self.reset(to: 2))
        #expect(try !self.reset(with: UsersTests.token(8), to: 2))
    }

    @Test(arguments: ["address", "password", "disabled", "invited", "time"])
    func `a reset link ends when the account changes, or after an hour`(change: String) throws {
        #expect(try self.mailReset())
        let other = PasswordRecord(salt: [], costBits: 1, sha256: Array(repeating: 77, count: 32))
        switch change {
        case "address": try self.send(EmailTests.change("b@example.org", confirms: true))
        case "password": try self.send(SetPassword(other, of: ada))
        case "disabled": try self.send(ChangeUser(ada, UserChanges(isDisabled: true)))
        case "invited":
            try self.send(InviteUser(ada, token: UsersTests.token(1), lifetimeSeconds: 60))
        default: self.world.group.pass(.seconds(3_601))
        }
        #expect(try !self.reset())
    }

    @Test(arguments: ["unconfirmed", "disabled", "without password"])
    func `some accounts get no reset mail`(state: String) throws {
        switch state {
        case "unconfirmed": try self.send(EmailTests.change("b@example.org"))
        case "disabled": try self.send(ChangeUser(ada, UserChanges(isDisabled: true)))
        default:
            try self.send(InviteUser(ada, token: UsersTests.token(1), lifetimeSeconds: 60))
        }
        #expect(try !self.mailReset())
    }

    private func link(with hash: TokenHash) throws -> Bool {
        try self.send(LinkIdentity(Self.hash, to: ada, proof: hash, origin: .provider))
            == .userChanged
    }

    @Test func `a mailed invitation links an identity, and a reset link doesn't`() throws {
        #expect(try self.mailReset())
        #expect(try !self.link(with: Self.hash))
        try self.send(InviteUser(ada, token: UsersTests.token(1), lifetimeSeconds: 60))
        let mail = try #require(try self.queued().first { $0.content == .token(.invitation) })
        try self.send(IssueMailToken(UsersTests.token(8), for: mail))
        #expect(try self.link(with: UsersTests.token(8)))
    }

    @Test func `a suspended user is mailed only about their own account`() throws {
        try self.send(InviteUser(ada, token: UsersTests.token(1), lifetimeSeconds: 60))
        #expect(try self.link(with: UsersTests.token(1)))
        try self.send(ChangeUser(ada, UserChanges(isAdministrator: true)))
        let contents: [MailContent] = [
            .notification(.suspended, Self.root), .notification(.shared, Self.root),
            .healthCheck("node_down"), .shareLink(Self.hash, Self.root),
        ]
        for expected in [contents, [contents[0]]] {
            self.world.group.pass(.seconds(350))
            try self.send(ReviewIdentity(of: ada, maxAgeSeconds: 400, isProviderUp: true))
            let user = try #require(try self.world.query(UserQuery(ada)).found)
            expectEqual(contents.filter { user.allows($0, to: Self.address) }, expected)
        }
    }

    @Test(arguments: [60, 365 * 86_400])
    func `a notification from before a restore is mailed only if that date is wrong`(ahead: Int)
        throws
    {
        let time = self.world.group.time + .seconds(ahead)
        let slots = SlotRange(first: ada.slot, last: ada.slot)
        try self.send(MarkDrivesRestored(in: slots, at: time))
        try self.send(InviteUser(ada, token: UsersTests.token(1), lifetimeSeconds: 60))
        #expect(try self.link(with: UsersTests.token(1)))
        let event = try #require(try self.world.group.view.queuedNotifications(limit: 1).first)
        try self.send(RecordNotification(event, for: ada))
        let isQueued = try self.queued().contains {
            $0.content == .notification(.identityLinked, Self.root)
        }
        #expect(isQueued == (ahead > 60))
    }

    @Test func `a user gets three reset mails an hour`() throws {
        try expectEqual((0..<4).map { _ in try self.mailReset() }, [true, true, true, false])
        self.world.group.pass(.seconds(3_601))
        #expect(try self.mailReset())
    }

    @Test func `a confirmation's token sets no password`() throws {
        try Self.addRows(to: self.world)
        #expect(try !self.reset())
    }

    @Test func `links count by recipient, and a full queue of them blocks no reset`() throws {
        try expectEqual(self.sendLinks(0..<20), .mailQueued)
        try expectEqual(self.sendLinks(20..<40), .mailQueued)
        try expectEqual(self.sendLinks(40..<51), .mailRefused)
        try expectEqual(self.queued().count, 40)
        try expectEqual(self.sendLinks(40..<50), .mailQueued)
        #expect(try self.mailReset())
        self.world.group.pass(.seconds(86_401))
        try expectEqual(self.sendLinks(50..<51), .mailRefused)
        for mail in try self.queued() { try self.send(RemoveMail(mail)) }
        try expectEqual(self.sendLinks(50..<51), .mailQueued)
    }

    @Test func `a token allows only its own purpose, user and address`() throws {
        try Self.addRows(to: self.world)
        let token = unwrap(try self.world.query(MailTokenQuery(Self.hash, in: ada.slot)).found)
        let (other, bob) = (unwrap(EmailAddress("b@example.org")), user("bob"))
        var promoting = UserChanges(confirming: Self.address)
        promoting.isAdministrator = true
        let commands: [any DelegatedCommand] = [
            ChangeUser(ada, UserChanges(confirming: Self.address)),
            ClaimEmail(Self.address, for: ada, replacing: nil),
            ChangeUser(ada, promoting), ChangeUser(ada, UserChanges(confirming: other)),
            ChangeUser(bob, UserChanges(confirming: Self.address)),
            ClaimEmail(other, for: ada, replacing: nil),
            ClaimEmail(Self.address, for: bob, replacing: nil),
        ]
        expectEqual(
            commands.indices.filter { commands[$0].isAllowed(to: .confirmation(token)) }, [0, 1])
    }

    @Test func `a full outbox drops reminders first, beginning with the user who has the most`() {
        let (bob, reminder) = (user("bob"), MailContent.notification(.shared, Self.root))
        let mails: [(UserName, MailContent)] = [
            (bob, .token(.reset)), (ada, .token(.reset)), (bob, reminder), (ada, reminder),
            (ada, reminder),
        ]
        let queued = mails.enumerated().map { index, mail in
            QueuedMail(
                id: UInt64(index), user: mail.0, recipient: Self.address, epoch: 0,
                queued: Timestamp(milliseconds: Int64(index)), content: mail.1)
        }
        expectEqual(MailOutbox.excess(of: queued, over: 1).map(\.id), [3, 4, 2, 1])
        #expect(MailOutbox.excess(of: queued, over: 5).isEmpty)
    }
}
