import Catalog
import DriveAccess
import IORuntime
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

struct FileBatchTests {
    /// Together, the attributes have 200 KB, which is more than a call can carry.
    @Test func `files are divided into batches by the size of their attributes too`() throws {
        let ben = try #require(UserName("ben"))
        let files = try (0..<100).map { number -> FileBatch.File in
            var file = FileBatch.File([1], to: ItemPath([try #require(ItemName("\(number).bin"))]))
            let value = String(repeating: "x", count: 2_000)
            file.attributes.metadata = [ObjectHeader(name: "note", value: value)]
            return file
        }
        try APIClient.run(nodeCount: 1) { client, _ in
            let testbed = client.testbed
            let errors = try await testbed.retry {
                await $0.withAccess(on: testbed[0]) { access, loop, deadline -> [String] in
                    let results = await DriveAccess(access).store(
                        files, in: ben.drive, by: Subject(ben), on: loop, deadline: deadline)
                    return results.compactMap { result -> String? in
                        if case .failure(let error) = result { "\(error)" } else { nil }
                    }
                }
            }
            expectEqual(errors, [])
        }
    }
}
