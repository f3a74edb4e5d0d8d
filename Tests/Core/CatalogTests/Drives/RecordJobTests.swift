import Catalog
import Primitives
import TestSupport
import Testing

@Suite struct RecordJobTests {
    @Test func `a job's first record has the log's time, even if the edge's clock is ahead`() throws
    {
        let world = try DriveWorld()
        let ahead = world.group.time + .seconds(3_600)
        try world.send(RecordJob(DriveSamples.job(of: ada, 1).recorded(at: ahead), known: ahead))
        try expectEqual(world.query(JobsQuery(of: ada)).found?.map(\.updated), [world.group.time])
    }
}
