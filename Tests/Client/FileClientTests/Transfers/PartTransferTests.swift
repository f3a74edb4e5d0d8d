import FileClient
import HTTPSyntax
import IORuntime
import Primitives
import SimulatedRuntime
import Synchronization
import TestSupport
import Testing

/// Multipart transfers, and resuming them after an interruption.
@Suite(.short) struct PartTransferTests {
    private static let partBytes: UInt64 = 5 << 20
    /// Three parts, the last of them short.
    private static let content = noise((10 << 20) + 12_345)
    private static let object = RemotePath(bucket: "box", key: "large")

    private static func configure(_ options: inout FileClientOptions) {
        options.partBytes = Self.partBytes
        options.stateDirectory = "/state"
        options.jobs = 2
    }

    private func parts(_ world: EdgeWorld) -> Int {
        world.store.requests.count { $0.contains(" PUT /box/large?partNumber=") }
    }

    @Test func `a large file is transferred in parts across several edges`() {
        let world = EdgeWorld(troubles: [[], []])
        world.store.set("box", "other", [])
        world.run(configure: Self.configure) { client, environment in
            try await environment.write("/f", Self.content)
            try await client.put("/f", as: Self.object)
            #expect(try await environment.names("/state/uploads") == [])
            let progress = TransferProgress()
            try await client.get(Self.object, into: "/out", progress: progress) {
                Issue.record("\($0)")
            }
            #expect(try await environment.read("/out/large") == Self.content)
            #expect(try await environment.names("/out") == ["large"])
            #expect(progress.counts.bytesDone == UInt64(Self.content.count))
            #expect(progress.counts.bytesResumable == 0)
        }
        #expect(world.store.content("box", "large") == Self.content)
        #expect(self.parts(world) == 3)
        for edge in ["0", "1"] {
            #expect(world.store.requests.contains { $0.hasPrefix("\(edge) PUT /box/large?part") })
            #expect(world.store.requests.contains { $0.hasPrefix("\(edge) GET /box/large") })
        }
        #expect(world.store.state.withLock { $0.maxAtOnce } <= 2)
    }

    @Test(arguments: [0, 100, Int(partBytes), 2 * Int(partBytes) + 7])
    func `a stream of any length becomes an object`(sizeBytes: Int) {
        let world = EdgeWorld(troubles: [[], []])
        world.store.set("box", "other", [])
        let content = Array(Self.content.prefix(sizeBytes))
        let position = Mutex(0)
        world.run(configure: Self.configure) { client, environment in
            let progress = TransferProgress()
            try await client.put(
                readingFrom: { (count) async throws(FileClientError) in
                    position.withLock { position in
                        let piece = content[position..<min(position + count, content.count)]
                        position = piece.endIndex
                        return Array(piece)
                    }
                }, as: Self.object, progress: progress)
            #expect(progress.counts.bytesDone == UInt64(sizeBytes))
            #expect(progress.counts.filesDone == 1 && progress.counts.isTotalKnown)
        }
        #expect(world.store.content("box", "large") == content)
        #expect(world.store.state.withLock { $0.uploads.isEmpty })
    }

    @Test func `a failing stream leaves nothing behind`() {
        let world = EdgeWorld()
        world.store.set("box", "other", [])
        let count = Mutex(0)
        world.run(configure: Self.configure) { client, environment in
            await #expect(throws: FileClientError.unreadableInput) {
                try await client.put(
                    readingFrom: { (wanted) async throws(FileClientError) in
                        let number = count.withLock { count in
                            count += 1
                            return count
                        }
                        guard number < 3 else { throw .unreadableInput }
                        return Array(Self.content.prefix(wanted))
                    }, as: Self.object)
            }
        }
        #expect(world.store.content("box", "large") == nil)
        #expect(world.store.state.withLock { $0.uploads.isEmpty && $0.uploadCount == 1 })
    }

    @Test func `an aborted stream leaves no upload behind`() {
        let world = EdgeWorld()
        world.store.set("box", "other", [])
        let count = Mutex(0)
        world.run(configure: Self.configure) { client, environment in
            let loop = environment.loops[0]
            loop.spawn {
                do throws(FileClientError) {
                    try await client.put(
                        readingFrom: { (wanted) async throws(FileClientError) in
                            let number = count.withLock { count in
                                count += 1
                                return count
                            }
                            guard number == 1 else {
                                // The writer of the pipe stalls.
                                do { try await loop.sleep(for: .seconds(3_600)) } catch {}
                                throw .unreadableInput
                            }
                            return Array(Self.content.prefix(wanted))
                        }, as: Self.object)
                } catch {}
            }
            while world.store.state.withLock({ $0.uploads.isEmpty }) {
                try await loop.sleep(for: .milliseconds(1))
            }
            await client.abortStreams()
            #expect(world.store.state.withLock { $0.uploads.isEmpty && $0.uploadCount == 1 })
            world.user.crash()
        }
    }

    @Test func `an interrupted put sends only what is missing`() {
        let world = EdgeWorld(troubles: [[], []])
        world.store.set("box", "other", [])
        world.store.state.withLock { $0.partLimit = 1 }
        world.run(configure: Self.configure) { client, environment in
            try await environment.write("/f", Self.content)
            let first = TransferProgress()
            await #expect(throws: FileClientError.self) {
                try await client.put("/f", as: Self.object, progress: first)
            }
            #expect(first.counts.bytesResumable == Self.partBytes)
            #expect(first.counts.bytesDone == 0)
            world.store.state.withLock { $0.partLimit = nil }
            let before = self.parts(world)
            let second = TransferProgress()
            try await client.put("/f", as: Self.object, progress: second)
            #expect(self.parts(world) == before + 2)
            #expect(second.counts.bytesKept == Self.partBytes)
            #expect(
                second.counts.bytesDone == UInt64(Self.content.count) - Self.partBytes)
        }
        #expect(world.store.content("box", "large") == Self.content)
        #expect(world.store.state.withLock { $0.uploads.isEmpty })
    }

    @Test func `a changed file starts over and aborts the old upload`() {
        let world = EdgeWorld()
        world.store.set("box", "other", [])
        world.store.state.withLock { $0.partLimit = 1 }
        let other = Array(Self.content.dropLast(10))
        world.run(configure: Self.configure) { client, environment in
            try await environment.write("/f", Self.content)
            await #expect(throws: FileClientError.self) {
                try await client.put("/f", as: Self.object)
            }
            try await environment.write("/f", other)
            world.store.state.withLock { $0.partLimit = nil }
            let progress = TransferProgress()
            try await client.put("/f", as: Self.object, progress: progress)
            #expect(progress.counts.bytesKept == 0)
        }
        #expect(world.store.content("box", "large") == other)
        #expect(world.store.state.withLock { $0.uploads.isEmpty })
        #expect(world.store.requests.contains { $0.hasPrefix("0 DELETE /box/large?uploadId=1") })
    }

    @Test func `an uploaded part with different content is sent again`() {
        let world = EdgeWorld()
        world.store.set("box", "other", [])
        world.store.state.withLock { $0.partLimit = 1 }
        world.run(configure: Self.configure) { client, environment in
            try await environment.write("/f", Self.content)
            await #expect(throws: FileClientError.self) {
                try await client.put("/f", as: Self.object)
            }
            world.store.state.withLock { state in
                state.partLimit = nil
                if let number = state.uploads["1"]?.parts.keys.min() {
                    state.uploads["1"]?.parts[number]?[7] ^= 1
                }
            }
            try await client.put("/f", as: Self.object)
        }
        #expect(world.store.content("box", "large") == Self.content)
    }

    @Test func `without a state directory a failed upload is aborted`() {
        let world = EdgeWorld()
        world.store.set("box", "other", [])
        world.store.state.withLock { $0.partLimit = 1 }
        world.run(
            configure: {
                Self.configure(&$0)
                $0.stateDirectory = nil
            }
        ) { client, environment in
            try await environment.write("/f", Self.content)
            let progress = TransferProgress()
            await #expect(throws: FileClientError.self) {
                try await client.put("/f", as: Self.object, progress: progress)
            }
            #expect(progress.counts == TransferProgress.Counts())
        }
        #expect(world.store.state.withLock { $0.uploads.isEmpty })
    }

    @Test func `an interrupted get fetches only what is missing`() {
        // The first range is served, and the next is refused.
        let world = EdgeWorld(troubles: [[.none, .status(.forbidden, retryAfter: nil)]])
        world.store.set("box", "large", Self.content)
        world.run(
            configure: {
                Self.configure(&$0)
                $0.jobs = 1
            }
        ) { client, environment in
            let first = TransferProgress()
            let reports = Reports()
            try await client.get(
                Self.object, into: "/out", progress: first, report: reports.sink)
            #expect(first.counts.filesFailed == 1)
            #expect(first.counts.bytesResumable == Self.partBytes)
            #expect(try await environment.names("/out").allSatisfy { $0.hasSuffix(".part") })
            let sent = world.store.state.withLock { $0.sentBytes }
            let second = TransferProgress()
            try await client.get(Self.object, into: "/out", progress: second) {
                Issue.record("\($0)")
            }
            #expect(
                world.store.state.withLock { $0.sentBytes } - sent
                    == Self.content.count - Int(Self.partBytes))
            #expect(second.counts.bytesKept == Self.partBytes)
            #expect(try await environment.read("/out/large") == Self.content)
            #expect(try await environment.names("/out") == ["large"])
        }
    }

    @Test func `a corrupt multipart download starts over`() {
        let world = EdgeWorld(troubles: [[.corrupt]])
        world.store.set("box", "large", Self.content)
        world.run(configure: Self.configure) { client, environment in
            try await client.get(Self.object, into: "/out", progress: TransferProgress()) {
                Issue.record("\($0)")
            }
            #expect(try await environment.read("/out/large") == Self.content)
        }
        #expect(world.store.state.withLock { $0.sentBytes } == 2 * Self.content.count)
    }

    @Test func `unchanged files are skipped on request`() {
        let world = EdgeWorld()
        world.run(configure: Self.configure) { client, environment in
            try await environment.write("/in/large", Self.content)
            try await environment.write("/in/small", [1, 2, 3])
            var options = TransferOptions()
            options.skipsUnchanged = true
            options.verifies = true
            let box = RemotePath(bucket: "box")
            var counts: [TransferProgress.Counts] = []
            for _ in 0..<2 {
                let progress = TransferProgress()
                try await client.put(["/in"], to: box, options: options, progress: progress) {
                    Issue.record("\($0)")
                }
                counts.append(progress.counts)
            }
            #expect(counts.map(\.filesDone) == [2, 0])
            #expect(counts.map(\.filesUnchanged) == [0, 2])
            try await environment.write("/in/small", [1, 2, 4])
            let progress = TransferProgress()
            try await client.get(box, into: "/in", options: options, progress: progress) {
                Issue.record("\($0)")
            }
            #expect(progress.counts.filesDone == 1)
            #expect(progress.counts.filesUnchanged == 1)
            #expect(try await environment.read("/in/small") == [1, 2, 3])
        }
    }

    @Test func `only files that the filter selects are transferred`() throws {
        let filter = PathFilter([
            try PathFilter.Rule("skipped", includes: false),
            try PathFilter.Rule("*.txt", includes: true),
        ])
        var wanted = TransferOptions()
        wanted.filter = filter
        let options = wanted
        let world = EdgeWorld()
        world.run { client, environment in
            for name in ["a.txt", "b.bin", "skipped/c.txt", "deep/d.txt"] {
                try await environment.write("/in/\(name)", Array(name.utf8))
            }
            let box = RemotePath(bucket: "box", key: "p")
            try await client.put(
                ["/in"], to: box, options: options, progress: TransferProgress()
            ) { Issue.record("\($0)") }
            #expect(world.store.keys("box") == ["p/a.txt", "p/deep/d.txt"])
            world.store.set("box", "p/e.bin", [1])
            try await client.get(
                box, into: "/out", options: options, progress: TransferProgress()
            ) { Issue.record("\($0)") }
            #expect(try await environment.names("/out") == ["a.txt", "deep"])
        }
    }

    @Test func `objects are copied and moved inside the cluster`() {
        let world = EdgeWorld(pageKeys: 2)
        for key in ["a", "a/1", "a/2", "a/x/3", "b"] {
            world.store.set("box", key, Array("<\(key)>".utf8))
        }
        world.run { client, _ in
            let progress = TransferProgress()
            try await client.copy(
                CopyPlan(
                    from: RemotePath(bucket: "box", key: "a"),
                    to: RemotePath(bucket: "new", key: "c")),
                removing: false, progress: progress
            ) { Issue.record("\($0)") }
            #expect(world.store.keys("new") == ["c", "c/1", "c/2", "c/x/3"])
            #expect(world.store.keys("box").count == 5)
            #expect(progress.counts.filesDone == 4)
            try await client.copy(
                CopyPlan(
                    from: RemotePath(bucket: "box", key: "a/"),
                    to: RemotePath(bucket: "box", key: "m")),
                removing: true, progress: TransferProgress()
            ) { Issue.record("\($0)") }
            await #expect(throws: FileClientError.self) {
                try await client.copy(
                    CopyPlan(
                        from: RemotePath(bucket: "box", key: "m"),
                        to: RemotePath(bucket: "box", key: "m/n")),
                    removing: false, progress: TransferProgress()
                ) { Issue.record("\($0)") }
            }
        }
        #expect(world.store.keys("box") == ["a", "b", "m/1", "m/2", "m/x/3"])
        #expect(world.store.content("box", "m/x/3") == Array("<a/x/3>".utf8))
    }

    @Test func `a copy in parts keeps the content type`() {
        let world = EdgeWorld()
        world.store.set("box", "large", noise((64 << 20) + 1))
        world.store.state.withLock { $0.partsOf["box/large"] = ("0", nil) }
        world.run { client, _ in
            let plan = CopyPlan(from: Self.object, to: RemotePath(bucket: "new", key: "a.txt"))
            try await client.copy(plan, removing: false, progress: TransferProgress()) {
                Issue.record("\($0)")
            }
        }
        #expect(world.store.state.withLock { $0.uploadType } == "text/x-parts")
    }

    @Test func `streaming an object resumes after a lost connection`() {
        let world = EdgeWorld(troubles: [[.cutAfter(1000)], []])
        world.store.set("box", "large", Self.content)
        world.run { client, _ in
            var bytes: [UInt8] = []
            let store = client.store(of: Self.object)
            let isWhole = try await store.stream(Self.object) { piece in
                bytes += piece
                return true
            }
            #expect(isWhole)
            #expect(bytes == Self.content)
            let isTaken = try await store.stream(Self.object) { _ in false }
            #expect(!isTaken)
            await #expect(throws: FileClientError.self) {
                _ = try await store.stream(RemotePath(bucket: "box", key: "no")) { _ in
                    true
                }
            }
        }
    }
}
