import Catalog
import DriveAccess
import IORuntime
import Primitives
import SimulatedRuntime
import Testing

@Suite struct ThumbnailQueueTests {
    @Test func `a slow or busy uploader neither fills the queue nor keeps its turn`() throws {
        let file = DriveItem(.root, in: try #require(BucketName("photos")))
        let (simulator, queue) = (Simulator(seed: 1), NewFiles())
        simulator.spawn("scenario") {
            let loop = simulator.loop
            for (name, count) in [("busy", 1), ("greedy", 20_000), ("victim", 3)] {
                await TenantContext(.user(name)).run { for _ in 0..<count { queue.add(file) } }
            }
            let worker = loop.spawn {
                var served: [String] = []
                let isBusy = { (tenant: Tenant) in tenant.name == "busy" }
                await queue.forEach(on: loop, unless: isBusy) { _ in
                    let name = TenantContext.current.tenant.name
                    served.append(name)
                    do { try await loop.sleep(for: .seconds(name == "greedy" ? 30 : 1)) } catch {}
                }
                #expect(served == ["greedy", "victim", "victim", "victim", "greedy"])
            }
            do { try await loop.sleep(for: .seconds(75)) } catch {}
            worker.cancel()
            await worker.finished()
        }
        #expect(simulator.run().ending == .finished)
    }
}
