import IORuntime
import Primitives
import SimulatedRuntime
import Testing

struct StepWatchTests {
    /// Creates, writes and syncs a file, punches a hole, and syncs the directory: four steps.
    private static func work(_ files: any FileSystem) throws(FileError) {
        let file = try files.open("/file", .create)
        defer { file.close() }
        try file.write([UInt8](repeating: 7, count: 8192), at: 0)
        try file.sync()
        try file.punchHole(0..<4096)
        try files.syncDirectory("/")
    }

    private static let wanted: [MachineStep] = [.name, .sync, .extent, .sync]

    @Test func `syncs, name changes and extent changes are steps, but plain writes are not`() throws
    {
        let simulator = Simulator(seed: 1)
        let node = simulator.makeNode("a", host: "10.0.0.1")
        let watch = simulator.watchSteps(of: [node])
        try Self.work(node.environment.files)
        for kind in MachineStep.allCases {
            #expect(watch.countsByKind[kind.rawValue] == Self.wanted.count { $0 == kind })
        }
        #expect(watch.count == Self.wanted.count)
        #expect(watch.interrupted == nil)
    }

    @Test(arguments: 1...4)
    func `a machine dies before the chosen step and takes none after it`(step: Int) {
        let simulator = Simulator(seed: 1)
        let node = simulator.makeNode("a", host: "10.0.0.1")
        let watch = simulator.watchSteps(
            of: [node], until: StepWatch.Crash(beforeStep: step, .killed))
        #expect(throws: FileError.self) { try Self.work(node.environment.files) }
        #expect(!node.isRunning)
        #expect(watch.interrupted?.step == Self.wanted[step - 1])
        #expect(watch.count == step)
    }

    @Test func `a crash before a send keeps the message from the peer`() {
        let world = World()
        let received = Notes()
        let address = SocketAddress(host: "10.0.0.2", port: 1)
        world.simulator.spawn("listener", on: world[1].environment.simulatedLoops[0]) {
            let environment = world[1].environment
            do {
                let listener = try environment.listen(on: address, loop: environment.firstLoop)
                let stream = try await listener.accept()
                let bytes = try await stream.readAll(by: environment.after(.seconds(5)))
                received.add("\(bytes)")
            } catch { received.add("\(error)") }
        }
        let watch = world.simulator.watchSteps(
            of: [world[0]], until: StepWatch.Crash(beforeStep: 2, .killed))
        world.run { environment in
            do {
                let stream = try await environment.connect(
                    to: address, on: environment.firstLoop, deadline: environment.after(.seconds(5))
                )
                try await stream.write([1], by: environment.after(.seconds(5)))
                try await stream.write([2], by: environment.after(.seconds(5)))
            } catch { received.add("\(error)") }
        }
        #expect(watch.interrupted?.step == .messageSent)
        #expect(received.lines.contains("[1]"))
        #expect(!world[0].isRunning)
    }
}
