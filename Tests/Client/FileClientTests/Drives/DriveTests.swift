import Cryptography
import FileClient
import Formats
import Primitives
import Testing

@Suite struct DriveTests {
    private static let mebibyte: UInt64 = 1 << 20

    @Test(arguments: [
        ("bob:1k9x", "bob:1k9x", ""), ("bob:1k9x/plans/a", "bob:1k9x", "plans/a"),
    ])
    func `a path may start with a folder ID`(text: String, folder: String, key: String) {
        let path = RemotePath(text)
        #expect(path?.bucket == folder)
        #expect(path?.key == key)
        #expect(path?.home == .sharedDrive)
        #expect(path?.with(key: "x").home == .sharedDrive)
    }

    @Test(arguments: ["bob:", "bob:1k9x:2", "bob:1-2", "b:1", ":1", "bob:1K"])
    func `a malformed ID is rejected`(text: String) { #expect(RemotePath(text) == nil) }

    private func planned(_ sizes: [UInt64]) -> [PlannedUpload] {
        sizes.enumerated().map { PlannedUpload(path: "\($0)", key: "\($0)", sizeBytes: $1) }
    }

    @Test func `batches are bounded and include every small file`() {
        let small = self.planned(Array(repeating: 1, count: 2_500))
        let fast = TransferLimits(requestBytes: 16 << 20, requestsInFlight: 4)
        let byCount = Array(TransferLimits.batches(of: small, size: \.sizeBytes) { fast })
        #expect(byCount.map(\.count) == [1_000, 1_000, 500])
        #expect(byCount.flatMap { $0 } == small)
        let larger = self.planned(Array(repeating: Self.mebibyte / 4, count: 70))
        let bySize = TransferLimits.batches(of: larger, size: \.sizeBytes) { fast }
        #expect(bySize.map(\.count) == [31, 31, 8])
    }

    @Test func `each batch follows the current transfer limits, and has at least one file`() {
        var sizes: ArraySlice = [1 << 20, 64 << 10]
        let files = self.planned(Array(repeating: 256 << 10, count: 7))
        let batches = TransferLimits.batches(of: files, size: \.sizeBytes) {
            TransferLimits(requestBytes: sizes.popFirst() ?? 512 << 10, requestsInFlight: 4)
        }
        #expect(batches.map(\.count) == [4, 1, 2])
    }

    @Test func `names that differ in case or normalization conflict in a drive`() throws {
        var plan = UploadPlan(to: RemotePath(bucket: "ada"), isSingleFile: false)
        for name in ["Docs/a", "docs/A", "e\u{301}", "\u{e9}", "other", "ΟΔΟΣ", "οδος"] {
            try plan.add(fileInFolder: name, path: "in/\(name)", sizeBytes: 0)
        }
        #expect(plan.nameConflicts.map(\.first.path) == ["in/Docs/a", "in/e\u{301}", "in/ΟΔΟΣ"])
        #expect(plan.nameConflicts.map(\.second.path) == ["in/docs/A", "in/\u{e9}", "in/οδος"])
    }

    @Test func `a content hash is verified block by block`() throws {
        let block = Int(4 * Self.mebibyte)
        let bytes = [UInt8](repeating: 7, count: block + 5)
        let hash = SHA256.hash(
            SHA256.hash(Array(bytes[..<block])) + SHA256.hash(Array(bytes[block...])))
        let check = try #require(
            ContentCheck(Hex.encode(hash), sizeBytes: UInt64(bytes.count)))
        #expect(check.updated(with: bytes).mismatch == nil)
        #expect(check.updated(with: Array(bytes.dropLast()) + [8]).mismatch != nil)
        #expect(ContentCheck("abc", sizeBytes: 3) == nil)
    }

}
