import FileClient
import IORuntime
import Primitives
import Settings

enum MakeFolderCommand {
    static let subcommand = Subcommand(
        name: "mkdir", summary: RemoveCommand.subcommand.summary,
        help: """
            Usage: holdfast mkdir [-p] PATH…
                   holdfast mkdir --bucket NAME…

            Create folders. In a bucket, a folder is an empty object whose key ends in /.

              -p, --parents      also create missing parents, and accept existing folders
              --bucket           create buckets, unless you already have them

            Connection options: holdfast help connection

            """,
        parser: ClientCommand.parser(
            flags: ["parents", "bucket"], shortFlags: ["p": "parents"], operands: 1...Int.max,
            operandName: "PATH"),
        run: { options, environment in
            let client = try await ClientCommand.client(options, environment)
            var paths: [RemotePath] = []
            if options.flag("bucket") {
                for name in options.operands {
                    guard let path = RemotePath(name), path.isBucket, path.home == .bucket else {
                        throw CommandError.usage("invalid bucket name '\(name)'")
                    }
                    paths.append(path)
                }
            } else {
                paths = try await ClientCommand.paths(options.operands, client)
            }
            return try await ClientCommand.forEach(paths) { path in
                try await Self.create(path, withParents: options.flag("parents"), client)
            }
        })

    private static func create(
        _ path: RemotePath, withParents: Bool, _ client: FileClient
    ) async throws {
        let (store, folder) = (client.store(of: path), path.with(key: path.folderPrefix))
        guard let drives = client.drives, path.home != .bucket else {
            try await store.prepare(path)
            if path.isBucket {
                // Fails if the bucket belongs to someone else.
                _ = try await client.objects.list(path, delimiter: "/")
            } else {
                try await store.createFolder(folder)
            }
            return
        }
        if !withParents {
            guard try await drives.kind(of: path) == .missing else {
                throw FileClientError.file(.exists(path: path.description))
            }
            let parent = path.with(
                key: path.key.splitBytes(separator: "/").dropLast().joined(separator: "/"))
            guard try await drives.kind(of: parent) != .missing else {
                throw FileClientError.noSuchFile(path: parent.description)
            }
        }
        try await drives.createFolder(folder.description)
        // Creating is idempotent, so it doesn't report a file that is in the way.
        guard try await drives.kind(of: path) == .folder else {
            throw FileClientError.notAFolder("\(path)")
        }
    }
}
