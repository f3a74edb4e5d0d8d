import Foundation
import PackagePlugin

/// Runs the `record-commit` script whenever Git's `HEAD` has moved. Only the `holdfast` module uses
/// the result, so a commit rebuilds nothing below it.
@main
struct RecordCommit: BuildToolPlugin {
    func createBuildCommands(context: PluginContext, target: any Target) throws -> [Command] {
        let root = context.package.directoryURL
        let script = root.appending(path: "ops/packaging/RecordCommit/record-commit")
        var git = root.appending(path: ".git")
        // In a linked worktree, `.git` is a file with the path of the directory.
        if let link = try? String(contentsOf: git, encoding: .utf8) {
            git = URL(filePath: String(link.dropFirst("gitdir: ".count).dropLast()))
        }
        let heads = ["HEAD", "logs/HEAD"].map { git.appending(path: $0) }
            .filter { FileManager.default.fileExists(atPath: $0.path) }
        let output = context.pluginWorkDirectoryURL.appending(path: "BuildCommit.swift")
        return [
            .buildCommand(
                displayName: "Recording the commit", executable: script, arguments: [output.path],
                inputFiles: [script] + heads, outputFiles: [output])
        ]
    }
}
