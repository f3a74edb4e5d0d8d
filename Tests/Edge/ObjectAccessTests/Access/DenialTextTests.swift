import ObjectAccess
import Signing
import Testing

struct DenialTextTests {
    @Test(arguments: [
        "K1;Signature=hunter2", "K1%26hunter2", String(repeating: "hunter2", count: 900),
    ])
    func `a denial quotes no ID that could be a secret`(text: String) {
        #expect(!"\(Denial.signedURL(.unknownSigner(text)))".contains("hunter2"))
        #expect(!"\(Denial.unknown(.accessKey(text)))".contains("hunter2"))
    }

    @Test func `a denial names an access key, but not a short secret in its place`() {
        #expect("\(Denial.unknown(.accessKey("HF0123ABCD")))".contains("HF0123ABCD"))
        #expect(!"\(Denial.unknown(.accessKey("hunter2")))".contains("hunter2"))
    }
}
