import Node
import Testing

@Suite struct SavedUsersTests {
    @Test func `the manifest of an existing backup is still readable`() throws {
        let member = "people"  // legacy name
        let text = """
            {"version":2,"cluster":"ff","completed":"2026-01-31T12:00:00Z",
             "\(member)":[{"name":"ada","administrator":true,"disabled":false,
               "mayCreateBuckets":true,"displayName":"Ada","email":"","quotaBytes":5}],
             "teams":[{"name":"crew","members":[{"name":"ada","role":1}],"quotaBytes":6}],
             "inheritedDrives":[{"name":"bob","owner":"ada","quotaBytes":7}]}
            """
        let saved = try SavedUsers(Array(text.utf8))
        #expect(SavedUsers.fileName == member + ".json")
        #expect(saved.completed != nil)
        #expect(saved.users.map(\.quotaBytes) == [5])
        #expect(saved.users.map(\.mayCreateBuckets) == [true])
        #expect(saved.teams?.map(\.quotaBytes) == [6])
        #expect(saved.inheritedDrives.map(\.quotaBytes) == [7])
        #expect(try SavedUsers(saved.bytes) == saved)
    }
}
