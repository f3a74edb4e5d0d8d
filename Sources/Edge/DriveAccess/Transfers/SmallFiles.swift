import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Reads many small files concurrently, to hide the latency of the stores.
struct SmallFiles {
    static let maxBytes: UInt64 = 64 << 10
    static let maxConcurrency = 32
    /// What an archive needs for the files that are read ahead, and for a page of its listing.
    static let archiveBytes = 4 << 20

    /// The inline files among some consecutive sources, keyed by index. It lacks those that are in
    /// the trash or withheld, which `read` looks up one by one.
    struct Lookup {
        var places: Range<Int> = 0..<0
        var objects: [Int: FoundObject] = [:]
    }

    private let drives: DriveAccess
    private let subject: LiveSubject
    /// That of the archive's folder. `ArchivePermission` adds the files that are being sent.
    private let permission: ReadPermission

    init(
        of folder: Item, in drive: BucketName, for subject: Subject, _ drives: DriveAccess,
        on loop: any EventLoop
    ) {
        (self.drives, self.subject) = (drives, LiveSubject(subject, drives))
        self.permission = drives.drive(drive, for: subject)
            .permission(toRead: ItemPath(from: folder.number), version: nil, on: loop)
    }

    func open(_ object: FoundObject) async throws -> ObjectReader {
        try await self.permission.open(object)
    }

    /// Returns the entries with their content, which is `nil` for folders and large files.
    func reading(
        _ entries: [DriveWalk.Entry]
    ) async throws -> [(entry: DriveWalk.Entry, content: [UInt8]?)] {
        let sources = entries.map { (entry) -> ZipDownload.Source in
            if let note = entry.note { return .note(note) }
            return entry.object.map { ZipDownload.Source.object($0) } ?? .none
        }
        let contents = try await self.read(sources, at: sources.indices)
        return entries.enumerated().map { ($1, contents[$0]) }
    }

    /// Looks up the inline files from `start` on, as many as one query returns.
    ///
    /// - Returns: A lookup whose places begin with `start`.
    func lookUp(_ sources: [ZipDownload.Source], from start: Int) async throws -> Lookup {
        var lookup = Lookup(places: start..<min(start + ContentsQuery.maxFiles, sources.count))
        let wanted = lookup.places.compactMap { place -> (place: Int, file: ContentsQuery.File)? in
            guard case .version(let path, let version) = sources[place] else { return nil }
            return (place, ContentsQuery.File(path.start, version: version))
        }
        guard !wanted.isEmpty else { return lookup }
        let deadline = self.drives.stepDeadline
        let subject = try await self.subject.current(deadline: deadline)
        let wait = VerdictWait(in: self.permission.drive, for: subject, self.drives, by: deadline)
        let contents = try await wait.contents(of: wanted.map(\.file))
        if contents.count < wanted.count { lookup.places = start..<wanted[contents.count].place }
        for (file, content) in zip(wanted, contents) where content?.object.blockingVerdict == nil {
            lookup.objects[file.place] = content?.object
        }
        return lookup
    }

    /// Returns the content of the small files among `sources[places]`, keyed by index.
    func read(
        _ sources: [ZipDownload.Source], at places: Range<Int>, with lookup: Lookup = Lookup()
    ) async throws -> [Int: [UInt8]] {
        let small = places.filter { place -> Bool in
            switch sources[place] {
            case .none: return false
            case .object(let object): return object.head.size <= Self.maxBytes
            case .version, .note: return true
            }
        }
        let results = await small.concurrentResults(limit: Self.maxConcurrency) {
            (place) async throws -> [UInt8] in
            if case .note(let text) = sources[place] { return text }
            let source = lookup.objects[place].map { ZipDownload.Source.object($0) }
            let reader = try await self.open(try await self.object(of: source ?? sources[place]))
            return try await reader.collect(0..<reader.head.size)
        }
        return Dictionary(uniqueKeysWithValues: zip(small, try results.map { try $0.get() }))
    }

    private func object(of source: ZipDownload.Source) async throws -> FoundObject {
        switch source {
        case .object(let object): return object
        case .version(let path, let version):
            let deadline = self.drives.stepDeadline
            let found = try await self.drives.find(
                path, version: version, in: self.permission.drive,
                for: try await self.subject.current(deadline: deadline), withBytes: true,
                deadline: deadline)
            if let object = found.object { return object }
        case .none, .note: break
        }
        throw AccessError.broken("a folder has no content to read")
    }
}
