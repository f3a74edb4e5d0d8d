import IORuntime
import Primitives

/// How this program was built. See `ops/design/builds.md`.
enum Build {
    #if DEBUG
    private static let kind = "debug"
    #else
    private static let kind = "release"
    #endif

    /// The text for `--version`. The RecordCommit plugin generates `buildCommit`.
    static let description = "commit \(buildCommit), \(Self.kind) build"

    /// Whether the program runs from where SwiftPM wrote it, rather than from a package.
    static var isInBuildDirectory: Bool {
        let path = ProgramEnvironment.executablePath?.splitBytes(separator: "/") ?? []
        return path.contains(".build") && ["release", "debug"].contains(path.dropLast().last)
    }
}
