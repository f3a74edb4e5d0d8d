import Primitives
@_spi(Testing) import SyncPlan
import Testing

/// The decision rules by example. Scripts and listings are those of `ModelTree`.
struct PlannerTests {
    /// Two devices edit while they are offline. Ann edits first and syncs first.
    struct Example: CustomTestStringConvertible {
        let testDescription: String
        let (ann, bob, result): (String, String, String)

        init(_ rule: String, ann: String, bob: String, gives result: String) {
            (self.testDescription, self.ann, self.bob, self.result) = (rule, ann, bob, result)
        }
    }

    static let examples = [
        Example(
            "the later edit keeps the name", ann: "write f 3", bob: "write f 4",
            gives: "a/ a/x=2 b/ f(conflict)=3 f=4"),
        Example(
            "equal edits are no conflict", ann: "write f 3", bob: "write f 3",
            gives: "a/ a/x=2 b/ f=3"),
        Example(
            "an edit, a move and a mode change merge", ann: "write f 3", bob: "mv f b/g; chmod b/g",
            gives: "a/ a/x=2 b/ b/g=3*"),
        Example(
            "changes of different attributes merge", ann: "hide f; touch f",
            bob: "chmod f; touch f",
            gives: "a/ a/x=2 b/ f=1*!"),
        Example(
            "a new time is no edit", ann: "write f 3", bob: "touch f", gives: "a/ a/x=2 b/ f=3"),
        Example(
            "an edit beats an earlier deletion", ann: "rm f", bob: "write f 3",
            gives: "a/ a/x=2 b/ f=3"),
        Example(
            "an edit beats a later deletion", ann: "write f 3", bob: "rm f",
            gives: "a/ a/x=2 b/ f=3"),
        Example(
            "a move beats an earlier deletion", ann: "rm a", bob: "mv a c",
            gives: "b/ c/ c/x=2 f=1"),
        Example(
            "a move beats a later deletion", ann: "mv a c", bob: "rm a", gives: "b/ c/ c/x=2 f=1"),
        Example(
            "a deleted folder keeps only what is new", ann: "write a/y 3", bob: "rm a",
            gives: "a/ a/y=3 b/ f=1"),
        Example(
            "the rename that arrives first stands", ann: "mv f g", bob: "mv f h",
            gives: "a/ a/x=2 b/ g=1"),
        Example(
            "but a rename doesn't undo a move", ann: "mv a/x a/y", bob: "mv a/x b/x",
            gives: "a/ b/ b/x=2 f=1"),
        Example(
            "an edit follows a move within a moved folder", ann: "mkdir a/c; mv a/x a/c/x",
            bob: "mv a b/a; write b/a/x 3", gives: "b/ b/a/ b/a/c/ b/a/c/x=3 f=1"),
        Example(
            "the move that arrives last stands", ann: "mv f a/f", bob: "mv f b/f",
            gives: "a/ a/x=2 b/ b/f=1"),
        Example(
            "also if folders are moved into each other", ann: "mv a b/a", bob: "mv b a/b",
            gives: "a/ a/b/ a/x=2 f=1"),
        Example(
            "names can be swapped", ann: "mv a t; mv b a; mv t b", bob: "write a/x 3",
            gives: "a/ b/ b/x=3 f=1"),
        Example(
            "a file can replace its own folder", ann: "mv a/x t; rm a; mv t a", bob: "",
            gives: "a=2 b/ f=1"),
        Example(
            "new folders merge, in the first one's case", ann: "mkdir C; write C/y 3",
            bob: "mkdir c; write c/z 4", gives: "C/ C/y=3 C/z=4 a/ a/x=2 b/ f=1"),
        Example(
            "a file and a folder both stay", ann: "write c 3", bob: "mkdir c",
            gives: "a/ a/x=2 b/ c(conflict)/ c=3 f=1"),
        Example(
            "a folder stays for its ignored files", ann: "rm a", bob: "write a/y.tmp 3",
            gives: "b/ f=1"),
    ]

    /// Returns a world whose devices have synced `a/x`, `b/` and `f`.
    private func world() throws -> ModelWorld {
        let world = try ModelWorld(seed: 1)
        world.edit(nil, "write f 1; mkdir a; write a/x 2; mkdir b")
        try world.settle()
        world.performed = []
        return world
    }

    /// Syncs, and returns the server's listing without the details in conflict names.
    private func result(_ world: ModelWorld) throws -> String {
        try world.explaining {
            for device in world.devices { try world.settle([device]) }
            try world.settle()
            try world.checkConvergence()
        }
        return world.server.listing().joined(separator: " ")
            .replacing(/\ \(conflict, [^)]*\)/, with: "(conflict)")
    }

    @Test(arguments: examples) func `concurrent edits are merged`(_ example: Example) throws {
        let world = try self.world()
        world.edit(world.devices[0], example.ann)
        world.edit(world.devices[1], example.bob)
        #expect(try self.result(world) == example.result)
    }

    @Test func `an older edit that arrives last becomes the conflict copy`() throws {
        let world = try self.world()
        world.edit(world.devices[1], "write f 3")
        world.edit(world.devices[0], "write f 4")
        #expect(try self.result(world) == "a/ a/x=2 b/ f(conflict)=3 f=4")
        #expect(world.devices.map(\.trees.conflictCopies.count) == [1, 1])
    }

    @Test func `a private file is opened only once it has the new content`() throws {
        let world = try self.world()
        world.edit(nil, "hide f")
        try world.settle()
        world.edit(world.devices[0], "write f 3; hide f")
        for device in repeatElement(world.devices, count: 6).joined() {
            try world.turn(device)
            #expect(!(device.disk.listing() + world.server.listing()).contains("f=1"))
        }
        #expect(try self.result(world) == "a/ a/x=2 b/ f=3")
    }

    @Test(arguments: ["write a/x 3", "write a/y 3", "write a/b/y 3", "mv f a/b/f"], [true, false])
    func `a folder becomes private before content arrives`(edit: String, isLocal: Bool) throws {
        let world = try self.world()
        let device = world.devices[0]
        world.edit(nil, "mv b a/b")
        try world.settle()
        let before = world.server.listing()
        world.edit(isLocal ? device : nil, "hide a; \(edit)")
        for _ in 0..<4 { try world.turn(device) { device.trees[$0]?.isFolder == true } }
        #expect((isLocal ? world.server : device.disk).listing() == before)
        #expect(try self.result(world) != before.joined(separator: " "))
    }

    @Test(arguments: [
        ("", false, true), ("write k/old 3; hide k/old", false, true),
        ("write k/new 4; hide k/new", false, true), ("write k/new 4; hide k/new", true, true),
        ("write k/old 3", true, true), ("write k/old 3; hide k/old", true, false),
        ("", true, false),
    ])
    func `a paired folder's private mode is sent, unless a download would look the same`(
        contents: String, isUmaskStrict: Bool, isSent: Bool
    ) throws {
        let world = try self.world()
        let device = world.devices[0]
        device.trees.createsPrivateFolders = isUmaskStrict
        world.edit(nil, "mkdir k; write k/old 3")
        world.edit(device, "mkdir k; hide k; \(contents)")
        let steps = try world.turn(device).steps.map(\.operation)
        let send = SyncPlan.Operation.setAttributes(.remote, to: NodeAttributes(isOwnerOnly: true))
        #expect(steps.contains(send) == isSent)
    }

    @Test func `a fast clock doesn't make an edit the later one`() throws {
        let world = try self.world()
        world.edit(world.devices[0], "write f 4")
        world.devices[1].disk.run("write f 3", at: Timestamp(milliseconds: 1 << 40))
        #expect(try self.result(world) == "a/ a/x=2 b/ f(conflict)=3 f=4")
    }

    @Test(arguments: [true, false])
    func `content that equals a newer version is no conflict`(isWritable: Bool) throws {
        let world = try self.world()
        world.devices[0].isWritable = isWritable
        world.edit(nil, "write f 3; write f 4")
        world.edit(world.devices[0], "write f 3")
        #expect(try self.result(world) == "a/ a/x=2 b/ f=4")
        #expect(world.devices[0].trees.conflictCopies == [])
    }

    @Test func `a copy that is moved over a file stays, even if it equals a newer version`() throws
    {
        let world = try self.world()
        world.edit(nil, "write g 3")
        try world.settle()
        world.edit(nil, "write f 3; write f 4")
        world.edit(world.devices[0], "rm f; mv g f")
        _ = try self.result(world)
        #expect(world.server.items.values.count { $0.value == 3 || $0.value == 4 } == 2)
    }

    @Test func `a swapped content stays, even if the other half of the swap is sent first`() throws
    {
        let world = try self.world()
        let device = world.devices[0]
        world.edit(nil, "write g 3")
        try world.settle()
        world.edit(nil, "write f 3; write f 4")
        world.edit(device, "write f 3; write g 1")
        device.scan()
        let entry = try #require(device.trees.entry(at: Place(.root, "g"), on: .local))
        for _ in 0..<5 where !world.server.items.values.allSatisfy({ $0.value != 3 }) {
            try world.turn(device) { $0 != entry.id }
        }
        _ = try self.result(world)
        #expect(world.server.items.values.count { $0.value == 3 || $0.value == 4 } == 2)
    }

    @Test func `an upload that a crash kept from being recorded is not repeated`() throws {
        let world = try self.world()
        world.edit(world.devices[0], "write f 3")
        for _ in 0..<5 where !world.server.items.values.contains(where: { $0.value == 3 }) {
            try world.turn(world.devices[0])
        }
        try world.devices[0].restart()
        world.edit(nil, "write f 1")
        #expect(try self.result(world) == "a/ a/x=2 b/ f=1")
    }

    @Test func `a conflict copy that replaces its original survives another conflict`() throws {
        let world = try self.world()
        let (ann, bob) = (world.devices[0], world.devices[1])
        world.edit(ann, "write f 3")
        world.edit(bob, "write f 4")
        #expect(try self.result(world) == "a/ a/x=2 b/ f(conflict)=3 f=4")
        // The drive has the copy's content and time in `f` before it has the copy's deletion.
        ann.disk.run("write f 3", at: Timestamp(milliseconds: 120_000))
        try world.settle([ann])
        world.edit(bob, "write f 5")
        try world.settle()
        #expect(world.server.items.values.count { $0.value == 3 } == 2)
    }

    @Test func `a conflict copy doesn't excuse replacing a later version with its content`() throws
    {
        let world = try self.world()
        let bob = world.devices[1]
        func copies() -> Int { world.server.items.values.count { $0.value == 3 } }
        world.edit(nil, "write f 3")
        world.edit(bob, "write f 4")
        for _ in 0..<5 where copies() < 2 { try world.turn(bob) }
        // The upload that would replace `f` is planned, but never arrives.
        try bob.follow(world.server, isComplete: false)
        let context = Planner.Context(
            isWritable: true, now: Timestamp(milliseconds: 1 << 30), user: bob.name, busy: [],
            isHeld: { _ in false })
        #expect(Planner(bob.trees, context).plan().steps.contains { $0.operation == .upload })
        world.edit(nil, "write f 5; write f 3")
        try world.settle()
        #expect(copies() == 2)
    }

    @Test(arguments: [(3, 4, "f(conflict)=4 f=3"), (0, 4, "f=4"), (3, 0, "f=3")])
    func `at a first sync the server's file keeps the name, unless it is empty`(
        theirs: Int, ours: Int, result: String
    ) throws {
        let world = try ModelWorld(seed: 1, devices: 1)
        world.edit(nil, "write f \(theirs)")
        world.edit(world.devices[0], "write f \(ours)")
        #expect(try self.result(world) == result)
    }

    @Test func `a new file that equals an old version is no conflict`() throws {
        let world = try self.world()
        world.edit(nil, "write g 3")
        world.edit(nil, "write g 4")
        world.devices[0].disk.run("write g 3", at: Timestamp(milliseconds: 0))
        #expect(try self.result(world) == "a/ a/x=2 b/ f=1 g=4")
    }

    @Test func `a deleted folder comes back for the ignored files that the server has`() throws {
        let world = try self.world()
        world.edit(nil, "write a/y.tmp 3")
        try world.settle()
        world.edit(world.devices[0], "rm a")
        #expect(try self.result(world) == "a/ a/y.tmp=3 b/ f=1")
    }

    @Test func `going back to an old version is an edit`() throws {
        let world = try self.world()
        world.edit(nil, "write f 3")
        try world.settle()
        world.edit(world.devices[0], "write f 4")
        world.edit(world.devices[1], "write f 1")
        #expect(try self.result(world) == "a/ a/x=2 b/ f(conflict)=4 f=1")
    }

    @Test func `moving or deleting a folder is one operation on the server`() throws {
        let world = try self.world()
        world.edit(world.devices[0], "mv a c")
        try world.settle([world.devices[0]])
        world.edit(world.devices[0], "rm c")
        try world.settle([world.devices[0]])
        let operations = world.performed.map(\.step.operation)
        #expect(operations == [.move(.remote, to: Place(.root, "c")), .delete(.remote)])
    }

    @Test func `a deletion waits for approval`() throws {
        let world = try self.world()
        let device = world.devices[0]
        world.edit(device, "rm f")
        device.scan()
        let context = Planner.Context(isWritable: true, now: Timestamp(milliseconds: 0), user: "")
        #expect(Planner(device.trees, context).plan().steps == [])
    }

    @Test func `deleting a folder spares what selective sync hides`() throws {
        let world = try self.world()
        world.exclude(["a/x"], on: world.devices[0])
        try world.settle()
        world.edit(world.devices[0], "rm a")
        #expect(try self.result(world) == "a/ a/x=2 b/ f=1")
    }

    @Test func `excluding a folder that contains ignored files changes nothing on the server`()
        throws
    {
        let world = try self.world()
        world.edit(world.devices[0], "mkdir a/c; write a/c/y.tmp 3")
        try world.settle()
        world.exclude(["a"], on: world.devices[0])
        #expect(try self.result(world) == "a/ a/c/ a/x=2 b/ f=1")
        world.exclude([], on: world.devices[0])
        #expect(try self.result(world) == "a/ a/c/ a/x=2 b/ f=1")
    }

    @Test(arguments: [false, true])
    func `a file that was moved to an unsynced path isn't taken for an old version there`(
        restarts: Bool
    ) throws {
        let world = try self.world()
        let ann = world.devices[0]
        world.exclude(["f"], on: ann)
        world.edit(nil, "write f 3; write g 3")
        world.edit(nil, "write f 4")
        try world.settle()
        world.edit(ann, "mv g g.tmp")
        try world.settle()
        if restarts { try ann.restart() }
        world.edit(ann, "mv g.tmp f")
        world.exclude([], on: ann)
        #expect(try self.result(world) == "a/ a/x=2 b/ f(conflict)=3 f=4")
    }

    @Test func `a move ends although its excluded folder has moved to one that the disk lacks`()
        throws
    {
        let world = try self.world()
        let ann = world.devices[0]
        world.exclude(["c"], on: ann)
        world.edit(ann, "mv b a/b")
        world.edit(nil, "mkdir c; mv a c/a")
        #expect(try self.result(world) == "c/ c/a/ c/a/b/ c/a/x=2 f=1")
    }

    @Test func `an excluded copy that was removed just before a crash is not a deletion`() throws {
        let world = try self.world()
        world.exclude(["f"], on: world.devices[0])
        try world.turn(world.devices[0])
        try world.devices[0].restart()
        world.exclude([], on: world.devices[0])
        #expect(try self.result(world) == "a/ a/x=2 b/ f=1")
    }
}
