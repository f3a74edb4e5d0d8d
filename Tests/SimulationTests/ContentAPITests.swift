import HTTPSyntax
import Testing

@Suite struct ContentAPITests {
    @Test func `a file is readable at every edge by its owner, and by nobody else`() throws {
        try APIClient.run { ada, ben in
            try await ben.put("ben/notes.txt", "hello")
            #expect(try await ben.send("GET", "/v1/content/ben/notes.txt", edge: 2).text == "hello")
            #expect(try await ada.send("GET", "/v1/content/ben/notes.txt").status == .notFound)
        }
    }
}
