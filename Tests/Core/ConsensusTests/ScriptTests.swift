import Foundation
import Testing

/// Runs the scripts in `Scripts/*.txt`. A script consists of blocks of commands, each followed by
/// `----` and its expected trace. `REWRITE=1 ops/test ConsensusTests` regenerates the traces;
/// review the diff before committing it.
struct ScriptTests {
    private static let folder = URL(filePath: #filePath).deletingLastPathComponent()
        .appending(path: "Scripts")

    static let names: [String] = {
        let files = FileManager.default.enumerator(atPath: Self.folder.path)
        let names = (files?.allObjects ?? []).compactMap { $0 as? String }
        return names.filter { $0.hasSuffix(".txt") }.sorted()
    }()

    @Test func `the scripts are found`() {
        #expect(Self.names.count >= 12)
    }

    @Test(arguments: Self.names)
    func `a script produces its expected trace`(name: String) throws {
        let file = Self.folder.appending(path: name)
        let written = try String(contentsOf: file, encoding: .utf8)
        let actual = try Self.replay(written)
        if ProcessInfo.processInfo.environment["REWRITE"] == "1" {
            try actual.write(to: file, atomically: true, encoding: .utf8)
        } else {
            #expect(actual == written)
        }
    }

    /// Runs a script and returns it with the actual traces.
    private static func replay(_ script: String) throws -> String {
        let cluster = ScriptedCluster()
        var actual: [String] = []
        var isTrace = false
        var seen = 0
        for line in script.split(separator: "\n", omittingEmptySubsequences: false) {
            if line.isEmpty || line.hasPrefix("#") {
                isTrace = false
                actual.append(String(line))
            } else if line == "----" {
                isTrace = true
                actual.append(String(line))
                actual += cluster.trace[seen...]
                seen = cluster.trace.count
            } else if !isTrace {
                actual.append(String(line))
                try cluster.run(String(line))
            }
        }
        return actual.joined(separator: "\n")
    }
}
