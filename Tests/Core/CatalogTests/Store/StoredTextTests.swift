import Catalog
import Testing

struct StoredTextTests {
    @Test func `a stored policy with more marks than a request may have still applies`() throws {
        let text = """
            {"Id":"a\(String(repeating: "\u{301}", count: 600))","Statement":{"Effect":"Allow",
            "Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*"}}
            """
        #expect(try BucketPolicy(text, of: photos).isPublic)
    }
}
