import Primitives
import SyncPlan
import Testing

struct ConflictNameTests {
    private func copy(of name: String, isFolder: Bool = false, number: Int = 1) -> String {
        ConflictName.make(
            name, isFolder: isFolder, origin: .local(user: "bob", device: "pc"),
            time: Timestamp(milliseconds: 1_798_293_720_000),
            number: number)
    }

    @Test(arguments: [
        ("plan.odt", "plan (conflict, bob on pc, 2026-12-26 1402).odt"),
        ("a.tar.gz", "a.tar (conflict, bob on pc, 2026-12-26 1402).gz"),
        ("Makefile", "Makefile (conflict, bob on pc, 2026-12-26 1402)"),
        (".profile", ".profile (conflict, bob on pc, 2026-12-26 1402)"),
        ("a.\u{301}b", "a (conflict, bob on pc, 2026-12-26 1402).\u{301}b"),
        (
            "1. A very long sentence",
            "1. A very long sentence (conflict, bob on pc, 2026-12-26 1402)"
        ),
    ])
    func `a copy keeps the extension and leads back to the original`(name: String, copy: String) {
        #expect(self.copy(of: name) == copy)
        #expect(ConflictName.original(of: copy) == name)
    }

    @Test func `a folder has no extension, and later copies are numbered`() {
        let copy = self.copy(of: "v1.2", isFolder: true, number: 2)
        #expect(copy == "v1.2 (conflict, bob on pc, 2026-12-26 1402, 2)")
        #expect(ConflictName.original(of: self.copy(of: copy, isFolder: true)) == copy)
    }

    @Test(arguments: [
        ("pc.example.org", "", "pc"), ("(none)", "", "none"), ("a/b-1", "3f", "ab-1-3f"),
    ])
    func `a device is named after its host`(hostName: String, tag: String, name: String) {
        #expect(ConflictName.device(hostName: hostName, cloneTag: tag) == name)
    }

    @Test func `a long name is shortened between characters`() {
        let copy = self.copy(of: String(repeating: "ü", count: 125) + ".txt")
        #expect(SyncRules.isValid(name: copy))
        #expect(copy == String(repeating: "ü", count: 118) + " (conflict, 1).txt")
        #expect(ConflictName.mayBeShortened(copy))
    }

    @Test(arguments: [
        (216, "bob on pc, 2026-12-26 1402"), (217, "bob, 2026-12-26 1402"),
        (223, "2026-12-26 1402"), (228, "1"), (241, "1"),
    ])
    func `the label is shortened before the name`(sizeBytes: Int, label: String) {
        let stem = String(repeating: "A", count: sizeBytes - 4)
        let copy = self.copy(of: stem + ".c9r")
        #expect(copy == "\(stem) (conflict, \(label)).c9r")
        #expect(ConflictName.original(of: copy) == stem + ".c9r")
    }

    @Test(arguments: [220, 230, 255])
    func `the copies of a long name differ`(sizeBytes: Int) {
        let name = String(repeating: "A", count: sizeBytes - 4) + ".c9r"
        let copies = (1...1_000).map { self.copy(of: name, number: $0) }
        #expect(Set(copies).count == 1_000 && copies.allSatisfy { SyncRules.isValid(name: $0) })
        #expect(copies.allSatisfy { ConflictName.original(of: $0) == name } == (sizeBytes < 255))
    }

    @Test(arguments: ["plan.odt", "plan (1).odt", "a (conflict, resolved)", "a (conflict, bob, 1"])
    func `other names are not conflict copies`(name: String) {
        #expect(ConflictName.original(of: name) == nil)
    }
}
