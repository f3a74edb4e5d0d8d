import Primitives
@_spi(Testing) import SyncPlan
import Testing

/// Ann moves items between `a` and `b`, which the scripts on the server may share.
struct ReaderTests {
    private func world(_ server: String = "") throws -> (ModelWorld, ann: ModelDevice) {
        let world = try ModelWorld(seed: 1, devices: 1)
        world.edit(
            nil, "mkdir a; mkdir a/d; write a/d/x 2; write a/d/y 3; mkdir b; write f 1; \(server)")
        try world.settle()
        (world.performed, world.confirmsAll) = ([], false)
        world.audience = ModelAudience(world.devices[0], world.server)
        return (world, world.devices[0])
    }

    /// Syncs without answering, and returns the changes on the server.
    private func sync(_ world: ModelWorld) throws -> [String] {
        try world.explaining { for _ in 0..<12 { try world.turn(world.devices[0]) } }
        return exchange(&world.performed, with: []).filter { $0.changedSide == .remote }.map {
            "\("\($0.step.operation)".prefix { $0 != "(" }) \(($0.entry.local ?? $0.entry.remote)?.place.name ?? "")"
        }
    }

    @Test(arguments: [
        ("", ["move d", "upload x"]), ("share a ben", ["move d", "upload x"]),
        ("share a ben; share b ben", ["move d", "upload x"]),
        ("share b ben", ["upload x", "move d"]),
        ("share a ben; share b cat", ["delete x", "move d", "upload x"]),
    ])
    func `the server's answer decides the order of a move and an edit`(
        shares: String, order: [String]
    )
        throws
    {
        let (world, ann) = try self.world(shares)
        world.edit(ann, "write a/d/x 4; mv a/d b/d")
        #expect(try self.sync(world) == order)
        #expect(world.server.listing() == ann.disk.listing())
    }

    @Test(
        arguments: [
            "rm a/d/x; mv a/d b/d", "mv a/d/x x; mv a/d b/d", "mv a/d/x b/x; write b/x 4",
            "mkdir b/c; mv a/d b/c/d; write b/c/d/z 4", "mv a/d b/d; rm b/d/x; write b/d/x 4",
            "mv a/d b/d; mkdir a/d; mv b/d/x a/d/x",
            "mkdir a/d/n; mv a/d/x a/d/n/x; write a/d/n/x 4; mv a/d b/d",
            "mv a/d/x t; mv f a/f; mv t b/x; write a/f 4; write b/x 5",
        ], ["", "share a ben", "share b ben", "share a ben; share b cat"])
    func `readers get nothing that the user didn't put there, and nobody is asked`(
        script: String, shares: String
    ) throws {
        let (world, ann) = try self.world(shares)
        world.edit(ann, script)
        let expected = ann.disk.listing()
        _ = try self.sync(world)
        #expect(world.server.listing() == expected)
    }

    @Test func `an upload is refused if its folder has been shared since the server answered`()
        throws
    {
        let (world, ann) = try self.world("share b ben")
        world.edit(ann, "mv a/d b/d; write b/d/x 4")
        try world.turn(ann)
        world.edit(nil, "share a cat")
        world.audience?.excused = [2, 3]
        #expect(try self.sync(world) == ["delete x", "move d", "upload x"])
    }

    @Test func `a file that would lose its link is a question`() throws {
        let (world, ann) = try self.world("share a ben; share b cat; share a/d/x link")
        world.edit(ann, "write a/d/x 4; mv a/d b/d")
        #expect(try self.sync(world) == [])
        #expect(ann.questions.map(\.kind) == [.replace])
        world.answer(.confirm, on: ann)
        #expect(try self.sync(world) == ["delete x", "move d", "upload x"])
    }

    @Test(arguments: ["write a/d/visa 4", "write a/d/x 4"], [Question.Answer.confirm, .restore])
    func `content that the device has never had is a question, also after a restart`(
        other: String, answer: Question.Answer
    ) throws {
        let (world, ann) = try self.world("share b ben")
        world.edit(ann, "mv a/d b/d")
        world.edit(nil, other)
        #expect(try self.sync(world) == [])
        try ann.trees.commit()
        try ann.restart()
        #expect(try self.sync(world) == [])
        #expect(ann.questions.map(\.items.count) == [1])
        world.answer(answer, on: ann)
        #expect(try self.sync(world) == (answer == .confirm ? ["move d"] : []))
        #expect(world.server.listing() == ann.disk.listing())
    }

    @Test(arguments: [false, true])
    func `a move is taken back although an earlier one was refused too`(restarts: Bool) throws {
        let (world, ann) = try self.world("mkdir b/e; share b ben")
        world.edit(nil, "write a/d/visa 4")
        let expected = world.server.listing()
        for script in ["mv a/d b/d", "mv b/d b/e/d"] {
            world.edit(ann, script)
            #expect(try self.sync(world) == [])
        }
        world.answer(.restore, on: ann)
        try ann.trees.commit()
        if restarts { try ann.restart() }
        #expect(try self.sync(world) == [])
        #expect(ann.disk.listing() == expected)
    }

    @Test(arguments: [("mv b/e/d b/d", []), ("mv b/e c/e", ["move e"])] as [(String, [String])])
    func `an item that moves on before it is taken back is a question again, and isn't copied`(
        script: String, sent: [String]
    ) throws {
        let (world, ann) = try self.world("mkdir b/e; mkdir c; share b ben; share c cat")
        world.edit(nil, "write a/d/visa 4")
        world.edit(ann, "mv a/d b/e/d")
        _ = try self.sync(world)
        world.answer(.restore, on: ann)
        world.edit(ann, script)
        #expect(try self.sync(world) == sent)
        #expect(ann.questions.map(\.kind) == [.move])
        world.answer(.restore, on: ann)
        #expect(try self.sync(world) == [])
        #expect(ann.disk.listing() == world.server.listing())
    }

    @Test func `an item that another device has moved in is a question`() throws {
        let (world, ann) = try self.world("share b ben")
        world.edit(ann, "mv a/d b/d")
        world.edit(nil, "mv f a/d/f")
        #expect(try self.sync(world) == [])
        #expect(ann.questions.map(\.items.count) == [1])
    }

    @Test func `a move out of a share is never taken back by an answer`() throws {
        let (world, ann) = try self.world("share a ben; share b cat")
        world.edit(ann, "mv a/d b/d; write b/d/new 4")
        world.edit(nil, "write a/d/visa 5")
        _ = try self.sync(world)
        world.answer(.restore, on: ann)
        #expect(try self.sync(world) == [])
        #expect(ann.questions.map(\.canBeRestored) == [false])
    }

    @Test func `between two shares, a new name goes in one command with the move`() throws {
        let (world, ann) = try self.world("share a ben; share b cat")
        world.edit(ann, "mv a/d b/d; mv b/d/x b/d/secret")
        #expect(try (0..<6).map { _ in try world.turn(ann).atomic.count }.max() == 2)
        #expect(world.server.listing() == ann.disk.listing())
    }

    @Test func `a move back stands although the first one's response was lost`() throws {
        let (world, ann) = try self.world("share b ben")
        world.edit(ann, "mv f b/f")
        for _ in 0..<6 where !world.server.listing().contains("b/f=1") { try world.turn(ann) }
        try ann.restart()
        world.edit(ann, "mv b/f f; write f 4")
        world.edit(nil, "mv b/f b/g")
        _ = try self.sync(world)
        #expect(world.server.listing().contains("f=4"))
    }

    @Test func `an answer doesn't cover what has arrived since`() throws {
        let (world, ann) = try self.world("share b ben")
        world.edit(ann, "mv a/d b/d")
        world.edit(nil, "write a/d/visa 4")
        _ = try self.sync(world)
        world.edit(nil, "write a/d/diary 5")
        world.answer(.confirm, on: ann)
        #expect(try self.sync(world) == [])
        #expect(
            ann.questions.flatMap(\.items).map { ann.trees.path(of: $0, on: .remote) } == [
                "a/d/diary"
            ])
    }

    @Test(arguments: [("rm a/d/x", 0), ("write a/d/x 4", 1)])
    func `if the server can't say, only an unsent edit makes a move a question`(
        script: String, questions: Int
    ) throws {
        let (world, ann) = try self.world()
        world.isServerOld = true
        world.edit(ann, "\(script); mv a/d b/d")
        #expect(try self.sync(world) == (questions == 0 ? ["delete x", "move d"] : []))
        #expect(ann.questions.count == questions)
    }

    @Test(arguments: [
        "mv a t; mv b a; mv t b", "mv a t; mkdir a; mkdir a/n; mv t a/n/c",
        "mv a/d t; rm a; mv t a",
        "mv a/d t; mv a t/a; mv t a",
    ])
    func `changes that need each other's names are one command`(script: String) throws {
        let (world, ann) = try self.world()
        world.edit(ann, script)
        let plan = try world.turn(ann)
        #expect(!plan.atomic.isEmpty)
        #expect(world.server.listing() == ann.disk.listing())
    }

    @Test func `a chain of renames takes two plans`() throws {
        let (world, ann) = try self.world(
            (0..<20).map { "write \($0) \(10 + $0)" }.joined(separator: "; "))
        world.edit(ann, (0..<20).reversed().map { "mv \($0) \($0 + 1)" }.joined(separator: "; "))
        for _ in 0..<2 { try world.turn(ann) }
        #expect(world.server.listing() == ann.disk.listing())
    }

    @Test func `an unreadable folder's rename frees its name`() throws {
        let (world, ann) = try self.world()
        ann.trees.unreadable = [try #require(ann.trees.entry(at: Place(.root, "a"), on: .local)).id]
        world.edit(ann, "mv a old; mkdir a")
        #expect(try self.sync(world) == ["move old", "createFolder a"])
    }

    @Test func `a viewer's edit is sent where they may edit, and only there`() throws {
        let (world, ann) = try self.world()
        let folder = try #require(ann.trees.entry(at: Place(.root, "a"), on: .local))
        (ann.isWritable, ann.editable) = (false, [folder.id])
        world.edit(ann, "write a/d/x 4; write a/new 5; write f 6; write b/new 7")
        #expect(try self.sync(world).sorted() == ["upload new", "upload x"])
    }
}
