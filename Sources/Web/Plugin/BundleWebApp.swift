import Foundation
import PackagePlugin

/// Runs the `bundle` script whenever it, or a file that it embeds, has changed.
@main
struct BundleWebApp: BuildToolPlugin {
    /// The script reports those that are missing.
    private static let packageFiles = [
        "/usr/share/javascript/codemirror/lib/codemirror.js",
        "/usr/bin/esbuild", "/usr/share/nodejs/markdown-it/index.js",
        "/usr/share/nodejs/qrcode-generator/qrcode.js", "/usr/share/nodejs/d3-dsv/dist/d3-dsv.js",
        "/usr/share/nodejs/prismjs/components/prism-core.js",
        "/usr/share/nodejs/chart.js/dist/chart.mjs",
        "/usr/share/nodejs/yjs/dist/yjs.mjs",
    ]

    func createBuildCommands(context: PluginContext, target: any Target) throws -> [Command] {
        let web = context.package.directoryURL.appending(path: "Sources/Web")
        let app = web.appending(path: "app")
        let script = web.appending(path: "Plugin/bundle")
        let api = context.package.directoryURL.appending(path: "ops/reference/openapi.yaml")
        let sources = try FileManager.default.subpathsOfDirectory(atPath: app.path).sorted()
            .map { app.appending(path: $0) }
            .filter { ["js", "css", "html", "svg", "png", "json"].contains($0.pathExtension) }
        let installed = Self.packageFiles.filter(FileManager.default.fileExists(atPath:))
        let output = context.pluginWorkDirectoryURL
        return [
            .buildCommand(
                displayName: "Bundling the web app", executable: script, arguments: [output.path],
                inputFiles: [script, api] + sources + installed.map { URL(filePath: $0) },
                outputFiles: [output.appending(path: "BundledFiles.swift")])
        ]
    }
}
