import Catalog
import Cryptography
import DriveAccess
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime

/// Checks that every hash in a drive equals the hash of the bytes that it names.
///
/// Uploads let a hash stand in for content, so a wrong one puts wrong bytes into later files. The
/// checker reads every version of every file, also in the trash, and recomputes the hashes of the
/// file, its parts and its blocks. It takes block hashes from `FileBlocks`, as uploads and the
/// `sums` endpoint do, because a chunk may keep a digest that doesn't apply to its file.
package struct HashChecker {
    private let drives: DriveAccess
    private let drive: BucketName
    private let owner: Subject
    private let loop: any EventLoop

    /// How long one drive may take to read, and how often that is attempted.
    private static let timeout: Duration = .seconds(120)
    private static let maxAttempts = 5

    /// Describes each wrong hash. Call it after the cluster has healed.
    ///
    /// - Parameters:
    ///   - names: The drives of users and teams. Other names are skipped.
    ///   - machines: The edges through which the drives may be read.
    /// - Throws: `CancellationError` if the task is canceled.
    package static func violations(
        in names: [BucketName], of cluster: SimulatedCluster, through machines: [SimulatedNode]
    ) async throws -> [String] {
        var violations: [String] = []
        for name in names {
            guard let owner = UserName(name.text) else { continue }
            var client = SimulatedClient(cluster, bucket: name)
            client.requestTimeout = Self.timeout
            for attempt in 1...Self.maxAttempts {
                let machine = machines[attempt % machines.count]
                let reply = await client.withAccess(on: machine) { access, loop, _ in
                    try await HashChecker(
                        drives: DriveAccess(access), drive: name, owner: Subject(owner), loop: loop
                    ).check()
                }
                if case .success(let found) = reply {
                    violations += found
                    break
                }
                if attempt == Self.maxAttempts {
                    violations.append("\(name) can't be read: \(String(describing: reply))")
                }
                try await cluster.simulator.loop.sleep(for: .seconds(2))
            }
        }
        return violations
    }

    private var deadline: Instant { self.drives.objects.callDeadline }

    private var handle: DriveHandle {
        self.drives.drive(self.drive, for: self.owner, deadline: self.deadline)
    }

    private func check() async throws -> [String] {
        var violations: [String] = []
        // Copies and restored versions share their manifest, and are read only once.
        var checked: [StoredFile] = []
        for item in try await self.items() {
            guard let current = item.file else { continue }
            let path = ItemPath(from: item.number)
            try await Self.unlessGone {
                for file in try await [current] + self.handle.versions(of: path).map(\.file)
                where !checked.contains(where: file.hasSameHashes) {
                    let version = file.head.version
                    let found = try await self.handle.find(path, version: version, withBytes: true)
                    guard let object = found.object else { continue }
                    violations += try await self.wrongHashes(of: file, object, item).map {
                        "\($0) doesn't match the bytes of \(item.name) in \(self.drive), "
                            + "version \(version)"
                    }
                    checked.append(file)
                }
            }
        }
        return violations
    }

    /// Ignores the refusal for a bucket that is no drive, or an item that was deleted meanwhile.
    private static func unlessGone(_ read: () async throws -> Void) async throws {
        do { try await read() } catch DriveRefusal.noSuchItem, DriveRefusal.noSuchDrive {}
    }

    /// Returns the items of the tree, and those at the top of the trash.
    private func items() async throws -> [Item] {
        var items: [Item] = []
        try await Self.unlessGone {
            var start: [TreePosition] = []
            repeat {
                let query = TreeQuery(
                    below: ItemPath(), in: self.drive, for: self.owner, start: start)
                let page = try await self.drives.query(query, deadline: self.deadline)
                items += page.items.items
                start = page.next
            } while !start.isEmpty
            var after: TrashPosition?
            repeat {
                let query = TrashQuery(of: self.drive, for: self.owner, after: after)
                let page = try await self.drives.query(query, deadline: self.deadline)
                items += page.map(\.item)
                after = page.next
            } while after != nil
        }
        return items
    }

    /// Returns the names of a version's wrong hashes.
    private func wrongHashes(
        of file: StoredFile, _ object: FoundObject, _ item: Item
    ) async throws -> [String] {
        let reader = try await self.handle.read(object, of: item, on: self.loop)
        let bytes = try await reader.collect(0..<file.head.size)
        var wrong: [String] = []
        func compare(_ name: String, _ stored: [UInt8]?, _ actual: @autoclosure () -> [UInt8]) {
            if let stored, stored != actual() { wrong.append(name) }
        }
        compare("the SHA-256", file.head.sha256, SHA256.hash(bytes))
        compare("the CRC-32", Self.crc32(in: file.head.checksums), Self.crc32(of: bytes))

        let blocks = bytes.batches(of: Int(CatalogLimits.blockBytes)).map { SHA256.hash($0) }
        compare("the content hash", file.details.contentHash, SHA256.hash(blocks.flatMap { $0 }))
        let recorded = FileBlocks(reader)
        for (index, hash) in blocks.enumerated() {
            let stored = try await recorded.hashes(from: index, limit: 1)
            compare("the hash of block \(index)", stored, hash)
        }

        // A file that arrived in one request is one chunk.
        var chunks: [[UInt8]]?
        for (part, range) in try await self.parts(of: object) {
            let content = Array(bytes[Int(range.lowerBound)..<Int(range.upperBound)])
            let (hash, crc32) = (SHA256.hash(content), Self.crc32(in: part.checksums))
            compare("the SHA-256 of part \(part.number)", part.sha256, hash)
            compare("the CRC-32 of part \(part.number)", crc32, Self.crc32(of: content))
            chunks = (chunks ?? []) + [hash]
        }
        compare(
            "the part list hash", file.details.partListHash,
            SHA256.hash((chunks ?? [SHA256.hash(bytes)]).flatMap { $0 }))
        return wrong
    }

    /// Returns a version's parts with their byte ranges, without those that its upload left out.
    private func parts(of object: FoundObject) async throws -> [(ManifestPart, Range<UInt64>)] {
        guard case .parts(let table) = object.manifest else { return [] }
        var parts: [(part: ManifestPart, range: Range<UInt64>)] = []
        while let extent = table.part(at: parts.last?.range.upperBound ?? 0) {
            let query = ManifestPartsQuery(
                object.head.manifest, in: self.drive, from: extent.number, limit: 1)
            guard let part = try await self.drives.query(query, deadline: self.deadline).first,
                part.number == extent.number
            else { throw AccessError.unavailable("part \(extent.number) has no row") }
            parts.append((part, extent.range))
        }
        return parts
    }

    /// Returns the CRC-32 of the whole content, unlike one that S3 has composed from its parts'.
    private static func crc32(in checksums: [ObjectChecksum]) -> [UInt8]? {
        checksums.first { $0.algorithm == .crc32 && $0.partCount == 0 }?.value
    }

    private static func crc32(of bytes: [UInt8]) -> [UInt8] {
        withUnsafeBytes(of: CRC32.of(bytes).bigEndian) { Array($0) }
    }
}

extension StoredFile {
    /// Returns whether another version has the same stored bytes, and the same hashes for them.
    fileprivate func hasSameHashes(as other: StoredFile) -> Bool {
        self.head.manifest == other.head.manifest && self.head.sha256 == other.head.sha256
            && self.head.checksums == other.head.checksums
            && self.details.contentHash == other.details.contentHash
            && self.details.partListHash == other.details.partListHash
    }
}
