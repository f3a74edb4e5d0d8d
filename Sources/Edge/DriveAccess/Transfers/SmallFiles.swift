import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Reads many small files concurrently, to hide the latency of the stores.
@Memberwise struct SmallFiles {
    static let maxBytes: UInt64 = 64 << 10
    static let maxConcurrency = 32
    private static let timeout: Duration = .seconds(30)

    @Label("_") private let drives: DriveAccess
    @Label("_") private let drive: BucketName
    @Label("_") private let loop: any EventLoop
    @Label("for") private let subject: LiveSubject

    func open(_ object: FoundObject) async throws -> ObjectReader {
        try await self.drives.objects.read(
            object, in: self.drive, on: self.loop, deadline: self.loop.now + Self.timeout)
    }

    /// Returns the entries with their content, which is `nil` for folders and large files.
    func reading(
        _ entries: [DriveWalk.Entry]
    ) async throws -> [(entry: DriveWalk.Entry, content: [UInt8]?)] {
        let sources = entries.map { entry in
            entry.object.map { ZipDownload.Source.object($0) } ?? .none
        }
        let contents = try await self.read(sources, at: sources.indices)
        return entries.enumerated().map { ($1, contents[$0]) }
    }

    /// Returns the content of the small files among `sources[places]`, keyed by index.
    func read(
        _ sources: [ZipDownload.Source], at places: Range<Int>
    ) async throws -> [Int: [UInt8]] {
        var contents: [Int: [UInt8]] = [:]
        var failure: (any Error)?
        func take(_ place: Int, _ result: Result<[UInt8], any Error>) {
            switch result {
            case .success(let bytes): contents[place] = bytes
            case .failure(let error): failure = failure ?? error
            }
        }
        await withTaskGroup(of: (Int, Result<[UInt8], any Error>).self) { group in
            var running = 0
            for place in places {
                let source = sources[place]
                if case .none = source { continue }
                if case .object(let object) = source, object.head.size > Self.maxBytes {
                    continue
                }
                if running == Self.maxConcurrency, let (place, result) = await group.next() {
                    take(place, result)
                    running -= 1
                }
                running += 1
                group.addTask { (place, await self.read(source)) }
            }
            while let (place, result) = await group.next() { take(place, result) }
        }
        if let failure { throw failure }
        return contents
    }

    private func object(of source: ZipDownload.Source) async throws -> FoundObject {
        switch source {
        case .object(let object): return object
        case .version(let path, let version):
            let deadline = self.loop.now + Self.timeout
            let found = try await self.drives.find(
                path, version: version, in: self.drive,
                for: try await self.subject.current(deadline: deadline), withBytes: true,
                deadline: deadline)
            if let object = found.object { return object }
        case .none: break
        }
        throw AccessError.broken("a folder has no content to read")
    }

    private func read(_ source: ZipDownload.Source) async -> Result<[UInt8], any Error> {
        do {
            let reader = try await self.open(try await self.object(of: source))
            var bytes: [UInt8] = []
            while let next = try await reader.next() { bytes += next }
            return .success(bytes)
        } catch { return .failure(error) }
    }
}
