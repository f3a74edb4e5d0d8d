import FileClient
import Testing

@Suite struct CopyTargetTests {
    /// A source that starts with `dir` is a folder. The result is `nil` for an error.
    private static let cases: [(String, String, CopyTarget.Kind, isInside: Bool?)] = [
        ("a.txt", "out", .missing, false), ("a.txt", "out", .file, false),
        ("a.txt", "out", .folder, true), ("a.txt", "out/", .missing, true),
        ("a.txt", "out/", .file, nil), ("out", "out", .folder, true),
        ("dir", "out", .missing, false), ("dir", "out/", .missing, false),
        ("dir", "out", .folder, true), ("dir/", "out", .folder, true), ("dir", "out", .file, nil),
        ("dir/.", "out", .folder, false), ("dir", "x/DIR", .folder, false),
        ("dir", "dir/.", .folder, true),
    ]

    @Test func `one source goes where cp puts it, but a transfer can be repeated`() {
        for (source, path, kind, isInside) in Self.cases {
            let result = try? CopyTarget(path, kind, sourceCount: 1).contains(
                CopyTarget.name(of: source), isFolder: source.hasPrefix("dir"), resumes: true)
            #expect(result == isInside, "\(source) to \(path), \(kind)")
        }
    }

    @Test func `several sources need a folder`() throws {
        for kind in [CopyTarget.Kind.missing, .file] {
            #expect(throws: FileClientError.notAFolder("out")) {
                try CopyTarget("out", kind, sourceCount: 2)
            }
        }
        #expect(try CopyTarget("out/", .missing, sourceCount: 2).contains("dir", isFolder: true))
    }

    @Test func `only a folder that is copied to a new name needs another command to resume`() throws
    {
        let target = try CopyTarget("out", .missing, sourceCount: 1)
        #expect(target.changesOnRepeat("dir", isFolder: true))
        #expect(!target.changesOnRepeat("out", isFolder: true))
        #expect(!target.changesOnRepeat("a.txt", isFolder: false))
    }
}
