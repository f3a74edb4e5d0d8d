import APITesting
import Catalog
import Formats
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation

/// An administrator and two guests change grants, teams, links, sessions and accounts, while the
/// guests and anonymous visitors read. It checks P6, and P2's bounds on revocation.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class AccessWorkload: SimulatedWorkload, @unchecked Sendable {
    typealias Item = PermissionModel.Item
    typealias Session = PermissionModel.Session
    typealias Request = AccessChecker.Request

    /// A share link or a signed URL.
    struct CreatedLink {
        let target: String
        let file: Item
        let creator: Session
        /// A share link's ID, or `nil` for a signed URL.
        let id: String?
        let isRevoked = Register(false)
        /// The content of the version that a signed URL names.
        var signed: (content: [String], at: Instant)?
    }

    package static let name = "access"
    package static let buckets = ["acl-admin"] + guests + teams
    package static let needsCacheNode = true
    static let guests = ["acl-bob", "acl-cat"]
    static let teams = ["acl-crew", "acl-band"]
    /// A word that is in every file, and in no name.
    static let word = "needle"

    let checker: AccessChecker
    let contents: ContentChecker
    var random: SeededGenerator
    /// The administrator's session, followed by the guests' in the order of their creation.
    var sessions: [Session] = []
    var links: [CreatedLink] = []
    var writeCount = 0

    package init(_ cluster: SimulatedCluster, span: Duration, random: SeededGenerator) {
        self.random = random
        self.checker = AccessChecker(
            cluster, owner: self.random.chance(0.5) ? Self.buckets[0] : Self.teams[0])
        self.contents = ContentChecker(
            drives: [self.checker.owner], users: Self.guests, in: cluster.simulator)
    }

    package var violations: [String] { self.checker.violations + self.contents.violations }
    package var checkedOperations: Int { self.checker.decidedCount }
    var cluster: SimulatedCluster { self.checker.cluster }
    var admin: Session { self.sessions[0] }
    var files: [Item] { self.checker.items.filter { $0.content != nil } }
    var folders: [Item] { self.checker.items.filter { $0.content == nil } }

    package func setUp() async throws {
        for name in [Self.buckets[0]] + Self.guests {
            let client = try await APIClient.create(
                name, isAdministrator: self.sessions.isEmpty, in: self.cluster)
            let teams = self.sessions.isEmpty ? [Self.teams[0]] : Self.teams
            self.sessions.append(
                Session(user: PermissionModel.User(name, teams: teams), client: client))
        }
        for team in Self.teams { try await self.call("POST", "teams", ["name": .text(team)]) }
        try await self.call(
            "PUT", "teams/\(Self.teams[0])/members/\(Self.buckets[0])", ["role": "manager"])
        self.admin.user.teams[0].role.writes = Register<DriveRole?>(.manager).writes
        try await self.pause(AccessChecker.edgeStaleness)

        let recipients = (Self.guests + Self.teams).filter { $0 != self.checker.owner }
        let root = "\(self.checker.owner):\(ItemNumber.root)"
        self.checker.items = [
            Item(id: root, name: "", in: nil, content: nil, recipients: recipients)
        ]
        // Two folders, a subfolder and two files, by the index of their parents.
        for (number, index) in [0, 0, 1, 2, 3].enumerated() {
            let (parent, name) = (self.checker.items[index], "secret-\(number)")
            let body: JSONValue = ["parent_id": .text(parent.id), "name": .text(name)]
            let (isFile, content) = (number >= 3, Self.content(number))
            let created =
                isFile
                ? try await self.call("PUT", "content/\(parent.id)/\(name)", content)
                : try await self.call("POST", "folders", body)
            self.checker.items.append(
                Item(
                    id: created?["id"]?.text ?? "", name: name, in: parent,
                    content: isFile ? String(decoding: content.bytes, as: UTF8.self) : nil,
                    recipients: recipients))
        }
        for file in self.files { self.record(file.content?.latest ?? "", in: file) }
        for _ in 0..<8 { await self.change(through: self.cluster.machines[0]) }
    }

    @discardableResult
    private func call(_ method: String, _ path: String, _ body: JSONValue) async throws
        -> JSONValue?
    {
        let response = await self.admin.client.send(
            method, "/v1/\(path)", json: body, through: self.cluster.machines[0])
        guard let response, response.isSuccess else {
            throw APIClient.StepError(step: "\(method) \(path): \(response?.text ?? "no response")")
        }
        return response.document
    }

    package func run(until end: Instant) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for client in 0..<5 {
                group.addTask {
                    while self.checker.now < end {
                        try await self.pause(self.random.duration(in: .zero...(.seconds(1))))
                        guard let machine = self.random.pick(self.cluster.running) else { continue }
                        switch client {
                        case 0, 1: await self.change(through: machine)
                        case 2: await self.read(through: machine)
                        default: try await self.poll(through: machine, until: end)
                        }
                    }
                }
            }
            try await group.waitForAll()
        }
    }

    package func probe(through machine: SimulatedNode) async -> Bool {
        // This file is never in the trash.
        let file = self.files[0]
        guard await self.write(file, as: self.admin, through: machine) else { return false }
        return await self.download(file, as: self.admin, through: machine)
    }

    package func verify(through machines: [SimulatedNode]) async throws {
        try await self.pause(AccessChecker.edgeStaleness)
        for session in self.sessions.suffix(3) + [self.admin] {
            for item in self.checker.items {
                await self.describe(item, as: session, through: self.pick(machines))
            }
        }
        for session in self.sessions.dropFirst().suffix(3) {
            await self.searchContents(below: nil, as: session, through: self.pick(machines))
        }
        await self.searchContents(below: self.folders[0], as: self.admin, through: machines[0])
        let nodes = machines + self.cluster.caches.map(\.machine)
        for link in self.links { await self.follow(link, through: self.pick(nodes)) }
    }

    /// Tells the `ContentModel` of a write. Its readers are those with a role while it is current.
    func record(_ text: String, in file: Item) {
        let (owner, simulator) = (self.checker.owner, self.cluster.simulator)
        let users = self.sessions.map(\.user)
        let began = simulator.now
        // A command may be applied after it is acknowledged, so each answer covers the time since
        // the previous one.
        var asked: [String: Instant] = [:]
        self.contents.model.put(HashedContent(Array(text.utf8)), in: owner, folder: owner) { name in
            let since = asked.updateValue(simulator.now, forKey: name) ?? began
            let model = PermissionModel(owner: owner, since: since, accountsSince: since)
            return file.content?.equals(text, since: since) != .never
                && users.contains { $0.name == name && model.has($0, .viewer, on: file) != .never }
        }
    }

    /// Returns the content of a file's version, which its number identifies.
    static func content(_ number: Int) -> JSONValue { .text("\(Self.word) \(number)") }

    func pause(_ span: Duration) async throws {
        try await self.cluster.simulator.loop.sleep(for: span)
    }

    func pick<Element>(_ elements: [Element]) -> Element {
        elements[self.random.below(elements.count)]
    }

    /// Returns a guest's session. Most are current, and some have been signed out.
    func pickGuest() -> Session {
        let all = Array(self.sessions.dropFirst())
        let current = all.filter { !$0.isRevoked.latest }
        return self.pick(current.isEmpty || self.random.chance(0.15) ? all : current)
    }

    /// Returns a request that needs a valid session, and whatever `isAllowed` says.
    func request(
        _ session: Session, _ method: String, _ target: String, _ body: JSONValue? = nil,
        isAllowed: @escaping (PermissionModel) -> Certainty = { _ in .always }
    ) -> Request {
        Request(
            client: session.client, method: method, target: target,
            body: String(decoding: body?.bytes ?? [], as: UTF8.self), reader: session.user
        ) { $0.isValid(session) & isAllowed($0) }
    }
}
