import Catalog
import ClusterClient
import Formats
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

extension APIClient {
    /// Creates a file in a folder that another user may edit, and returns both IDs.
    fileprivate func shareNotes(with user: APIClient) async throws -> (file: String, folder: String)
    {
        let file = try await self.create("ada/docs/notes.md")
        let folder = try await self.id("ada/docs")
        try await self.grant("editor", on: folder, to: user.name)
        return (file, folder)
    }

    /// Returns the sum of a metric over all nodes.
    func metricSum(_ name: String) throws -> Int {
        var sum = 0
        for index in self.testbed.cluster.machines.indices {
            let lines = try self.testbed.node(index).registry.exposition.splitBytes(separator: "\n")
            let line = try #require(lines.first { $0.hasPrefix("\(name) ") })
            sum += try #require(Int(line.dropFirst(name.count + 1)))
        }
        return sum
    }

    /// Returns the group of Ada's drive, and the index of its leader.
    fileprivate func home() async throws -> (group: GroupID, leader: Int) {
        let slot = try #require(BucketName("ada")).slot
        let group = try #require(try self.testbed.node(0).cluster.group(owning: slot))
        let leader = try #require(await self.testbed.cluster.leader(of: group))
        return (group, try #require(self.testbed.cluster.machines.firstIndex { $0 === leader }))
    }
}

/// The relay for editing together. `RelayTableTests` has its limits.
@Suite struct RelayTests {
    @Test(.ci) func `editors at three edges get messages in one order, with their true authors`()
        throws
    {
        try APIClient.run { ada, ben in
            let (file, folder) = try await ada.shareNotes(with: ben)
            let link = try await ada.link(folder, ["role": "editor"]).string("path")
            let first = try await RelayEditor(ada, file)
            let second = try await RelayEditor(ben.at(1), file)
            let visitor = try await RelayEditor(ada.anonymous.at(2), "\(link)/notes.md")
            let reader = try await RelayEditor(ada.at(2), file)
            expectEqual(reader.names, ["ada", "ben", "Visitor", "ada"])
            expectEqual(reader.list.list("members").map { $0["user"]?.text }[1...2], ["ben", nil])

            // Neither a text frame nor the ID in a header can change who the author is.
            try await visitor.socket.write(OpenRequest.textFrame(#"{"you":1,"name":"ada"}"#))
            for number in 0..<20 {
                try await second.send("b\(number)")
                try await visitor.send("v\(number)")
            }
            for editor in [first, reader] { try await editor.read { $0.messages.count == 40 } }
            expectEqual(first.messages, reader.messages)
            let fromVisitor = zip(first.messages, first.texts).filter { $0.0.author == visitor.id }
            expectEqual(fromVisitor.map(\.1), (0..<20).map { "v\($0)" })

            try await visitor.send("direct", kind: 1, member: first.id)
            try await visitor.send("last")
            for editor in [first, reader] { try await editor.read { $0.texts.last == "last" } }
            expectEqual(first.messages[40], .init(author: 3, payload: Array("direct".utf8)))
            expectEqual(reader.messages.count, 41)
        }
    }

    @Test func `a visitor sees display names, and no usernames`() throws {
        try APIClient.run { ada, ben in
            let (file, folder) = try await ada.shareNotes(with: ben)
            let link = try await ada.link(folder, ["role": "editor"]).string("path")
            try await ben.expect(200, "PATCH me", ["display_name": "B. Ray"])
            try await ada.wait(.seconds(2))
            let users = [try await RelayEditor(ada, file), try await RelayEditor(ben, file)]
            defer { withExtendedLifetime(users) {} }
            let visitor = try await RelayEditor(ada.anonymous, "\(link)/notes.md")
            expectEqual(visitor.names, ["Editor", "B. Ray", "Visitor"])
            expectTrue(visitor.list.list("members").allSatisfy { $0["user"]?.text == nil })
        }
    }

    @Test func `a newcomer gets nothing that was written before it joined`() throws {
        try APIClient.run { ada, ben in
            let file = try await ada.shareNotes(with: ben).file
            let first = try await RelayEditor(ada, file)
            let second = try await RelayEditor(ada.at(1), file)
            try await first.send("early")
            try await second.read { $0.texts == ["early"] }
            let newcomer = try await RelayEditor(ben.at(2), file)
            try await first.send("delayed", member: second.id)
            try await first.send("new", member: newcomer.id)
            try await newcomer.read { !$0.texts.isEmpty }
            expectEqual(newcomer.texts, ["new"])
        }
    }

    @Test func `a message that a proxy has split arrives whole`() throws {
        try APIClient.run { ada, ben in
            let file = try await ada.shareNotes(with: ben).file
            let reader = try await RelayEditor(ada, file)
            let writer = try await RelayEditor(ben, file)
            // The split is inside the member's ID, and a ping comes between the fragments.
            try await writer.socket.write([0x02, 0x83, 0, 0, 0, 0, 0, 0, 0])
            try await writer.socket.write([0x89, 0x80, 0, 0, 0, 0])
            try await writer.socket.write([0x80, 0x84, 0, 0, 0, 0, 3, 0, 0x68, 0x69])
            try await reader.read { $0.texts == ["hi"] }
        }
    }

    @Test func `saves that have lost a race cost no commands`() throws {
        try APIClient.run { _, ben in
            let url = "files/\(try await ben.create("ben/a.txt"))/text"
            let etag = try await ben.get(url).string("etag")
            try await ben.saveText(200, "first", at: url + "?", over: etag, id: 1)
            try await ben.wait(.seconds(15))
            let before = try ben.metricSum("holdfast_meta_commands_proposed_total")
            for id in 2...41 as ClosedRange<UInt8> {
                try await ben.saveText(412, "late", at: url + "?", over: etag, id: id)
            }
            // Background work may propose a few meanwhile.
            expectTrue(try ben.metricSum("holdfast_meta_commands_proposed_total") - before < 20)
        }
    }

    @Test func `a closing tab delivers its last message, and leaves no ghost`() throws {
        try APIClient.run { ada, ben in
            let file = try await ada.shareNotes(with: ben).file
            let first = try await RelayEditor(ada, file)
            let second = try await RelayEditor(ben.at(1), file)
            defer { withExtendedLifetime(second) {} }
            try await first.read { $0.names.count == 2 }
            try await second.socket.write(RelayEditor.frame([33]) + [0x88, 0x80, 0, 0, 0, 0])
            try await first.read(for: .milliseconds(300))
            expectEqual(first.texts, ["!"])
            expectEqual(first.names, ["ada"])
            try await first.send("", kind: 2)
            try await first.read { $0.closeCode == 1003 }
        }
    }

    @Test func `viewers, view links and other sites can't join`() throws {
        try APIClient.run { ada, ben in
            let file = try await ada.create("ada/notes.md")
            try await ada.grant("viewer", on: file, to: "ben")
            let view = try await ada.link(file).string("path")
            let edit = try await ada.link("ada:1", ["role": "editor"]).string("path")
            let pair = "holdfast-session=\(ada.token)"
            let cookie = "Cookie: \(pair); __Host-\(pair)"
            let attempts: [(APIClient, String, [String])] = [
                (ben, "files/\(file)/relay", []), (ada.anonymous, "\(view)?relay", []),
                (ada.anonymous, "\(edit)/notes.md?relay", ["Origin: https://evil.example"]),
                (
                    ada.anonymous, "files/\(file)/relay",
                    ["Origin: https://evil.example", cookie]
                ),
            ]
            for (client, target, headers) in attempts {
                let request = try await OpenRequest(
                    client, "GET \(target)", headers: OpenRequest.upgrade + headers)
                expectEqual(try await request.read(for: .seconds(1)).status, 403, target)
            }
        }
    }

    @Test(arguments: [false, true])
    func `nobody types into the editor of a user who has locked the file`(isVisitor: Bool) throws {
        try APIClient.run { ada, ben in
            let (file, folder) = try await ada.shareNotes(with: ben)
            let link = try await ada.link(folder, ["role": "editor"]).string("path") + "/notes.md"
            let client = isVisitor ? ben.anonymous : ben
            let holder = try await RelayEditor(ada, file)
            let other = try await RelayEditor(client, isVisitor ? link : file)
            let (path, lock) = ("/remote.php/dav/files/ada/docs/notes.md", ["X-User-Lock": "1"])
            try await ada.expect(200, "LOCK \(path)", headers: lock)
            try await ada.wait(.seconds(1))

            try await other.send("late")
            for editor in [other, holder] { try await editor.read(for: .seconds(1)) }
            expectEqual(other.closeCode, 1008)
            expectTrue(holder.texts.isEmpty && !holder.isClosed)
            let again = try await OpenRequest(
                client, isVisitor ? "GET \(link)?relay" : "GET files/\(file)/relay",
                headers: OpenRequest.upgrade)
            expectEqual(try await again.read(for: .seconds(1)).status, isVisitor ? 404 : 423)

            try await ada.expect(200, "UNLOCK \(path)", headers: lock)
            let back = try await RelayEditor(client, isVisitor ? link : file)
            try await back.send("unlocked")
            try await holder.read { $0.texts.last == "unlocked" }
        }
    }

    @Test func `an editor who only uses the relay is in the audit log`() throws {
        try APIClient.run { ada, ben in
            let editor = try await RelayEditor(ben, try await ada.shareNotes(with: ben).file)
            defer { withExtendedLifetime(editor) {} }
            try await ada.wait(.seconds(11))
            func entries() async throws -> [String] {
                try await ada.auditLog("ada").filter { $0.hasSuffix(" ben notes.md") }.sorted()
            }
            expectEqual(try await entries(), ["read ben notes.md"])
            for text in ["one", "two"] {
                try await editor.send(text)
                try await ada.wait(.seconds(1))
            }
            expectEqual(try await entries(), ["changed ben notes.md", "read ben notes.md"])
        }
    }

    @Test func `a visitor who names the item joins its channel after a rename`() throws {
        try APIClient.run { ada, _ in
            let file = try await ada.create("ada/docs/notes.md")
            let link = try await ada.link(try await ada.id("ada/docs"), ["role": "editor"])
            let url = link.string("path") + "/notes.md"
            let item = try await ada.anonymous.get("\(url)?text").string("item")
            try await ada.expect(200, "PATCH files/\(file)", ["name": "old.md"])
            _ = try await ada.create("ada/docs/notes.md")
            let owner = try await RelayEditor(ada, file)
            let visitor = try await RelayEditor(ada.anonymous, "\(url)?item=\(item)")
            try await visitor.send("hello")
            try await owner.read { $0.texts == ["hello"] }
            expectEqual(owner.texts, ["hello"])
        }
    }

    enum Ending: CaseIterable, Sendable {
        case unshared, downgraded, leftTeam, signedOut, disabled, linkDeleted
        case movedOut, movedOutOfLink, trashed, linkLimited, linkProtected
    }

    @Test(arguments: Ending.allCases, [false, true])
    func `an editor whose access ends neither sees nor sends a second later`(
        ending: Ending, isTyping: Bool
    ) throws {
        try APIClient.run { ada, user in
            let file = try await ada.create("ada/docs/notes.md")
            let (folder, ben) = (try await ada.id("ada/docs"), try await user.signIn().at(1))
            try await ada.createTeam((ada, "manager"), (ben, "editor"))
            try await ada.grant("editor", on: folder, to: ending == .leftTeam ? "crew" : "ben")
            let link = try await ada.link(folder, ["role": "editor"])
            try await ada.wait(.seconds(2))
            let isVisitor = [Ending.linkDeleted, .movedOutOfLink, .linkLimited, .linkProtected]
                .contains(ending)
            let owner = try await RelayEditor(ada, file)
            let other = try await RelayEditor(
                isVisitor ? ben.anonymous : ben,
                isVisitor ? link.string("path") + "/notes.md" : file)
            try await other.send("before")
            try await owner.read { $0.texts == ["before"] }

            switch ending {
            case .unshared: try await ada.call("DELETE", "/v1/files/\(folder)/grants/ben")
            case .downgraded:
                let grant: JSONValue = ["username": "ben", "role": "viewer"]
                try await ada.call("POST", "/v1/files/\(folder)/grants", grant)
            case .leftTeam: try await ada.call("DELETE", "/v1/teams/crew/members/ben")
            case .signedOut: try await ben.at(2).call("DELETE", "/v1/sessions/current")
            case .disabled: try await ada.call("PATCH", "/v1/users/ben", ["disabled": true])
            case .linkDeleted:
                try await ada.call("DELETE", "/v1/files/\(folder)/links/\(link.string("id"))")
            case .linkLimited, .linkProtected:
                let change: JSONValue =
                    ending == .linkLimited
                    ? ["max_downloads": 1] : ["password": "a long new phrase"]
                try await ada.call(
                    "PATCH", "/v1/files/\(folder)/links/\(link.string("id"))", change)
            case .movedOut, .movedOutOfLink:
                try await ada.call("PATCH", "/v1/files/\(file)", ["parent_id": "ada:1"])
            case .trashed: try await ada.call("DELETE", "/v1/files/\(file)")
            }
            let end = ada.testbed.simulator.now + .seconds(1)
            // Either socket may have been closed already.
            while ada.testbed.simulator.now + .milliseconds(50) < end {
                if isTyping { try? await other.send("meanwhile") }
                try await ada.wait(.milliseconds(50))
            }
            try await ada.wait(max(end - ada.testbed.simulator.now, .zero))
            if !isTyping {
                try await other.read(for: .milliseconds(1))
                expectEqual(other.closeCode, 1008)
            }
            try? await other.send("late")
            try? await owner.send("secret")
            for editor in [owner, other] { try await editor.read(for: .seconds(1)) }
            expectTrue(other.isClosed && other.texts.isEmpty && !owner.texts.contains("late"))
            expectEqual(owner.isClosed, ending == .trashed)
        }
    }

    @Test func `a large paste arrives whole, although another editor doesn't read`() throws {
        try APIClient.run { ada, ben in
            let file = try await ada.shareNotes(with: ben).file
            let writer = try await RelayEditor(ada, file)
            let reader = try await RelayEditor(ada.at(1), file)
            let sleeper = try await RelayEditor(ben.at(2), file)
            let (paste, start) = (bytes(3 << 20), ada.testbed.simulator.now)
            let pieces = paste.parts(of: RelayEditor.pieceBytes)
            for piece in pieces { try await writer.socket.write(RelayEditor.frame(piece)) }
            try await reader.read { $0.messages.count == pieces.count }
            expectTrue(reader.messages.flatMap(\.payload) == paste)
            expectTrue(ada.testbed.simulator.now - start < .seconds(5))
            try await sleeper.read { $0.messages.count == pieces.count }
            expectEqual(try ada.metricSum("holdfast_relay_queued_bytes"), 0)
        }
    }

    @Test func `a flood is slowed to the rate limit, and nothing of it is lost`() throws {
        try APIClient.run { ada, ben in
            let file = try await ada.shareNotes(with: ben).file
            let writer = try await RelayEditor(ben.at(1), file)
            let reader = try await RelayEditor(ada, file)
            let start = ada.testbed.simulator.now
            let frames = Array(repeatElement(RelayEditor.frame([33]), count: 1_000).joined())
            // With their overhead, these are at least 28 MB, of which 20 pass at once.
            for round in 1...40 {
                try await writer.socket.write(frames)
                try await reader.read { $0.messages.count == round * 1_000 }
            }
            expectTrue(ada.testbed.simulator.now - start > .seconds(8))
        }
    }

    @Test func `ten editors at five edges see a keystroke within 100 ms, without any command`()
        throws
    {
        try APIClient.run(nodeCount: 5) { ada, ben in
            let file = try await ada.shareNotes(with: ben).file
            var editors: [RelayEditor] = []
            for index in 0..<10 {
                editors.append(try await RelayEditor((index < 5 ? ada : ben).at(index % 5), file))
            }
            // An editor's first message is recorded in the audit log.
            for editor in editors { try await editor.send("first") }
            try await ada.wait(.seconds(15))
            let commands = try ada.metricSum("holdfast_cluster_commands_total")
            var delays: [Duration] = []
            for number in 0..<300 {
                let (writer, start) = (number % 10, ada.testbed.simulator.now)
                try await editors[writer].send("\(number)")
                let reader = editors[(writer + 1 + number / 10 % 9) % 10]
                try await reader.read { $0.texts.last == "\(number)" }
                delays.append(ada.testbed.simulator.now - start)
            }
            expectTrue(delays.sorted()[150] <= .milliseconds(100), "\(delays.sorted()[150])")
            // Background work sends a command now and then.
            let added = try ada.metricSum("holdfast_cluster_commands_total") - commands
            expectTrue(added < 5, "\(added) commands")

            let idle = try ada.metricSum("holdfast_cluster_queries_total")
            try await ada.wait(.seconds(60))
            let withEditors = try ada.metricSum("holdfast_cluster_queries_total") - idle
            for editor in editors {
                try await editor.read(for: .milliseconds(1))
                expectTrue(!editor.isClosed)
                try await editor.socket.close()
            }
            let closed = try ada.metricSum("holdfast_cluster_queries_total")
            try await ada.wait(.seconds(60))
            let without = try ada.metricSum("holdfast_cluster_queries_total") - closed
            expectTrue(withEditors - without < 10 * 20, "\(withEditors), and \(without) without")
            expectEqual(try ada.metricSum("holdfast_relay_members"), 0)
        }
    }

    @Test func `the editors of a killed edge leave the list`() throws {
        try APIClient.run(nodeCount: 5) { ada, ben in
            let file = try await ada.shareNotes(with: ben).file
            try await ada.wait(.seconds(15))
            let leader = try await ada.home().leader
            let survivor = try await RelayEditor(ada.at(leader), file)
            let lost = try await RelayEditor(ben.at((leader + 1) % 5), file)
            defer { withExtendedLifetime(lost) {} }
            try await survivor.read { $0.names.count == 2 }
            ada.testbed[(leader + 1) % 5].crash()
            try await survivor.read(for: .seconds(5))
            expectEqual(survivor.names, ["ada"])
        }
    }

    @Test(arguments: [false, true])
    func `a killed leader or a slot move resets idle editors, who then meet again`(isMove: Bool)
        throws
    {
        try APIClient.run { ada, ben in
            let file = try await ada.shareNotes(with: ben).file
            try await ada.wait(.seconds(15))
            let (group, leader) = try await ada.home()
            let clients = [ada.at((leader + 1) % 3), ben.at((leader + 2) % 3)]
            let old = [
                try await RelayEditor(clients[0], file), try await RelayEditor(clients[1], file),
            ]
            if isMove {
                let slot = try #require(BucketName("ada")).slot
                _ = await ada.testbed.cluster.moveSlots(
                    SlotRange(first: slot, last: slot), to: GroupID(group == GroupID(1) ? 2 : 1))
                expectTrue(await ada.testbed.cluster.awaitSlotMoves(within: .seconds(60)))
            } else {
                ada.testbed[leader].crash()
            }
            for editor in old {
                try await editor.read(for: .seconds(5))
                expectEqual(editor.closeCode, 1012)
            }
            let writer = try await RelayEditor(clients[0], file)
            let reader = try await RelayEditor(clients[1], file)
            try await writer.send("again")
            try await reader.read { $0.texts == ["again"] }
        }
    }
}
