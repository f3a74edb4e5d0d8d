import FileClient
import HTTPSyntax
import IORuntime
import Primitives
import SimulatedRuntime
import Synchronization
import Telemetry
import Testing

/// Uploads and downloads of many small files over the files API.
@Suite struct DriveTransferTests {
    private static func configure(_ options: inout FileClientOptions) {
        options.credentials = .session(Redacted("token"))
        options.jobs = 2
    }

    private static func path(_ key: String) -> RemotePath {
        var path = RemotePath(bucket: "ada", key: key)
        path.home = .sharedDrive
        return path
    }

    private func count(_ request: String, _ world: EdgeWorld) -> Int {
        world.store.requests.count { $0.contains(" \(request)") }
    }

    /// The content of small files, by their paths.
    private static let files = Dictionary(
        uniqueKeysWithValues: (0..<20).map { ("\($0 % 3)/\($0)", noise($0 * 100, seed: 9)) })

    @Test func `small files are uploaded as one batch, and a rejected one individually`() {
        let world = EdgeWorld()
        var files = Self.files
        files["1/odd"] = [1, 2, 3]
        let sent = files
        world.run(configure: Self.configure) { client, environment in
            for (name, bytes) in sent { try await environment.write("/in/\(name)", bytes) }
            var options = TransferOptions()
            options.keepsTimes = true
            let progress = TransferProgress()
            try await client.put(
                ["/in"], to: Self.path("box"), options: options, progress: progress
            ) { Issue.record("\($0)") }
            #expect(progress.counts.filesDone == sent.count)
            #expect(progress.counts.bytesDone == progress.counts.bytes)
        }
        for (name, bytes) in sent { #expect(world.store.content("ada", "box/\(name)") == bytes) }
        #expect(self.count("POST /v1/batch", world) == 1)
        #expect(self.count("PUT /v1/content/ada/box/1/odd", world) == 1)
        #expect(self.count("PUT /v1/content/", world) == 1)
    }

    /// The files of a large folder are compared with its listing, and the others one by one.
    @Test(arguments: [["a", "forged"], ["a", "b", "c", "forged"]])
    func `a file isn't skipped for an unchecked one with its hash`(names: [String]) {
        let world = EdgeWorld()
        for name in names { world.store.set("ada", "box/\(name)", [1]) }
        world.run(configure: Self.configure) { client, environment in
            for name in names { try await environment.write("/in/\(name)", [1]) }
            var options = TransferOptions()
            options.skipsUnchanged = true
            try await client.put(
                ["/in"], to: Self.path("box"), options: options, progress: TransferProgress()
            ) {
                Issue.record("\($0)")
            }
        }
        #expect(self.count("PUT /v1/content/ada/box/forged", world) == 1)
        #expect(self.count("PUT /v1/content/", world) == 1)
    }

    @Test(arguments: [nil, 700, 9_000])
    func `a folder is downloaded as one batch, and the rest as another if it is truncated`(
        cutAfter: Int?
    ) {
        let world = EdgeWorld(troubles: [cutAfter.map { [.cutAfter($0)] } ?? []])
        for (name, bytes) in Self.files { world.store.set("ada", "box/\(name)", bytes) }
        world.run(configure: Self.configure) { client, environment in
            let progress = TransferProgress()
            try await client.get(Self.path("box"), into: "/out", progress: progress) {
                Issue.record("\($0)")
            }
            for (name, bytes) in Self.files {
                #expect(try await environment.read("/out/\(name)") == bytes)
            }
            #expect(try await environment.names("/out") == ["0", "1", "2"])
            #expect(progress.counts.files == Self.files.count)
            #expect(progress.counts.filesDone == Self.files.count)
            #expect(progress.counts.bytesDone == progress.counts.bytes)
            #expect(progress.counts.isTotalKnown)
        }
        #expect(self.count("POST /v1/fetch", world) == (cutAfter == nil ? 1 : 2))
    }

    @Test func `a corrupt file in a batch is downloaded again`() {
        let world = EdgeWorld(troubles: [[.corrupt]])
        for (name, bytes) in Self.files { world.store.set("ada", "box/\(name)", bytes) }
        world.run(configure: Self.configure) { client, environment in
            let progress = TransferProgress()
            try await client.get(Self.path("box"), into: "/out", progress: progress) {
                Issue.record("\($0)")
            }
            var executable: [String] = []
            for (name, bytes) in Self.files {
                #expect(try await environment.read("/out/\(name)") == bytes)
                let status = try await environment.blocking(.disk) { () throws(FileError) in
                    try environment.files.status("/out/\(name)")
                }
                if (status?.permissions ?? 0) & 0o100 != 0 { executable.append(name) }
            }
            #expect(progress.counts.filesDone == Self.files.count)
            #expect(executable.count == 1)
        }
        #expect(self.count("POST /v1/fetch", world) == 2)
    }

    @Test func `a batch that fills the disk leaves only whole files`() {
        let world = EdgeWorld(pageKeys: 3)
        for (name, bytes) in Self.files { world.store.set("ada", "box/\(name)", bytes) }
        let disk = world.user.disk
        disk.capacityBytes = UInt64(Self.files.values.map(\.count).reduce(0, +) / 2)
        world.run(configure: Self.configure) { client, environment in
            let progress = TransferProgress()
            await #expect(throws: FileClientError.self) {
                try await client.get(Self.path("box"), into: "/out", progress: progress) { _ in }
            }
            let paths = disk.filePaths
            #expect(paths.count == progress.counts.filesDone && !paths.isEmpty)
            for path in paths {
                let bytes = try await environment.read(path)
                #expect(bytes == Self.files[String(path.trimmingPrefix("/out/"))])
            }
        }
    }

    @Test func `a shared folder is listed one folder at a time`() {
        let world = EdgeWorld(pageKeys: 2)
        for (name, bytes) in Self.files { world.store.set("ada", "box/\(name)", bytes) }
        world.run(configure: Self.configure) { client, _ in
            let folder = try #require(RemotePath(FakeEdge.id("box")))
            var keys: [String] = []
            try await client.store(of: folder).list(folder, isDeep: true) { page in
                keys += page.objects.map(\.key)
                return true
            }
            #expect(keys.sorted() == Self.files.keys.sorted())
            // The contents of each folder are contiguous.
            let folders = keys.compactMap(\.first)
            #expect(zip(folders, folders.dropFirst()).count { $0 != $1 } == 2)
        }
    }
}
