import IORuntime
import Primitives
import SimulatedRuntime
import Testing

struct PreemptionTests {
    /// Has two threads append a byte to one file without a lock, and returns its size.
    private func sizeAfterAppends(beforeCall: @escaping (SimulatedNode) -> Void) throws -> Int {
        let simulator = Simulator(seed: 1)
        defer { simulator.discard() }
        let node = simulator.makeNode("a", host: "10.0.0.1")
        let process = node.environment
        let file = try process.files.open("/log", .create)
        node.disk.beforeFileCall = { beforeCall(node) }
        for _ in 0..<2 {
            simulator.spawn("append", on: process.simulatedLoops[0]) {
                await process.blocking(.disk) { _ = try? file.write([1], at: file.sizeBytes()) }
            }
        }
        #expect(simulator.run().ending == .finished)
        node.disk.beforeFileCall = {}
        return try node.environment.files.contents(of: "/log").count
    }

    @Test(arguments: [(1, 2), (2, 1), (3, 2)])
    func `preemption between a read and a write loses an update`(call: Int, size: Int) throws {
        var count = 0
        let found = try self.sizeAfterAppends { node in
            count += 1
            if count == call { node.environment.preempt(for: .seconds(1)) }
        }
        #expect(found == size)
    }

    @Test func `preempted work has no effect once its process has died`() throws {
        var count = 0
        let found = try self.sizeAfterAppends { node in
            count += 1
            if count == 2 { return node.environment.preempt(for: .seconds(1)) }
            guard count == 3 else { return }
            node.crash()
            node.restart()
        }
        #expect(found == 0)
    }
}
