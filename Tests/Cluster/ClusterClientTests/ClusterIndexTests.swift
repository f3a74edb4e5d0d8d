import Catalog
import ClusterClient
import IORuntime
import Primitives
import SimulatedRuntime
import Testing

@Suite struct ClusterIndexTests {
    @Test func `index notices don't count as delivered while the groups are unknown`() throws {
        let world = try PlayedWorld(bootstrapped: false)
        let (name, environment) = (try #require(BucketName("photos")), world.environment)
        let notice = IndexNotice(
            GlobalEntry(name, in: .buckets, of: OwnerID("root")), isListed: true, from: name.slot,
            at: VersionID(rawValue: 1))
        let isDelivered = try world.run { client, _ in
            (try? await client.index(deadline: environment.now + .seconds(5)).record([notice]))
                != nil
        }
        #expect(!isDelivered.value)
    }
}
