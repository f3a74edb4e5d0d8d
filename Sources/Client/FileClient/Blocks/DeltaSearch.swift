import Cryptography
import Delta
import IORuntime

/// Finds what a local file and a version in a drive have in common.
///
/// It first compares whole blocks, at any position. It then looks for the pieces of the remaining
/// remote blocks at every offset of the remaining local blocks.
///
/// A *piece* is a short section of the remote file, for which the server sends checksums, as in
/// rsync. A *copy* is a range of the file being built that the other file already has, and so need
/// not be transferred.
struct DeltaSearch: Sendable {
    /// If more remote blocks remain, a sample of them must have something in common with the local
    /// file. That keeps an edge from reading all of a file that was rewritten.
    private static let maxBlocksWithoutSample = 32
    private static let sampleBlocks = 8

    let local: any File
    let localHashes: BlockHashes
    let remote: DriveVersion
    let remoteHashes: BlockHashes

    private var client: FileClient { self.remote.client }

    /// Returns the copies from the remote version that build parts of these local blocks.
    ///
    /// - Parameter blocks: In ascending order.
    func copiesToUpload(_ blocks: [Int]) async throws(FileClientError) -> CopyList {
        let (target, source) = (self.localHashes, self.remoteHashes)
        let found = try await self.search(
            local: Self.blocks(blocks, of: target, notIn: source),
            remote: Self.blocks(source.blocks.indices, of: source, notIn: target))
        let pieces = found.map { $0.index.copiesFromRemote($0.matches) }
        return Self.copies(for: blocks, of: target, from: source, pieces ?? CopyList())
    }

    /// Returns the copies from the local file that build parts of these remote blocks.
    ///
    /// - Parameter blocks: In ascending order.
    func copiesToDownload(_ blocks: [Int]) async throws(FileClientError) -> CopyList {
        let (target, source) = (self.remoteHashes, self.localHashes)
        let found = try await self.search(
            local: Self.blocks(source.blocks.indices, of: source, notIn: target),
            remote: Self.blocks(blocks, of: target, notIn: source))
        let pieces = found.map { $0.index.copiesFromLocal($0.matches) }
        return Self.copies(for: blocks, of: target, from: source, pieces ?? CopyList())
    }

    // MARK: - Whole blocks

    private static func blocks(
        _ blocks: some Sequence<Int>, of file: BlockHashes, notIn other: BlockHashes
    ) -> [Int] {
        let known = Set(other.blocks)
        return blocks.filter { !known.contains(file.blocks[$0]) }
    }

    /// Returns a copy of each block that the source has, and the copies of pieces for the others.
    private static func copies(
        for blocks: [Int], of target: BlockHashes, from source: BlockHashes, _ pieces: CopyList
    ) -> CopyList {
        let positions = Dictionary(zip(source.blocks, 0...)) { first, _ in first }
        var copies = CopyList()
        for block in blocks {
            let range = target.range(block)
            let whole = positions[target.blocks[block]].map {
                [CopyList.Segment(target: range, source: source.range($0).lowerBound)]
            }
            for segment in whole ?? pieces.segments(of: range) {
                guard let offset = segment.source else { continue }
                copies.append(
                    from: offset, to: segment.target.lowerBound, count: segment.target.count)
            }
        }
        return copies
    }

    // MARK: - Pieces

    /// Returns the pieces of the remote blocks and where the local blocks have them, or `nil` if
    /// a search is not worthwhile.
    private func search(
        local: [Int], remote: [Int]
    ) async throws(FileClientError) -> (index: PieceIndex, matches: [PieceIndex.Match])? {
        guard !local.isEmpty, !remote.isEmpty else { return nil }
        let pieceBytes = PieceSum.pieceBytes(
            searchedBytes: max(
                self.localHashes.size(of: local), self.remoteHashes.size(of: remote)),
            editCount: Self.runs(of: remote, maxCount: .max).count)
        if remote.count > Self.maxBlocksWithoutSample {
            let sample = (0..<Self.sampleBlocks).map {
                remote[$0 * remote.count / Self.sampleBlocks]
            }
            let index = try await self.index(sample, pieceBytes: pieceBytes)
            var rest = local[...]
            repeat {
                guard !Task.isCancelled else { throw .cancelled }
                if rest.isEmpty { return nil }
            } while try await self.matches(of: index, in: rest.removeFirst()).isEmpty
        }
        let index = try await self.index(remote, pieceBytes: pieceBytes)
        let matches = try await self.client.withPermits(local) {
            (block) async throws(FileClientError) in
            try await self.matches(of: index, in: block)
        }
        return (index, matches.flatMap { $0 })
    }

    private func index(_ blocks: [Int], pieceBytes: Int) async throws(FileClientError) -> PieceIndex
    {
        let runs = Self.runs(of: blocks, maxCount: DriveVersion.maxSummedBlocks)
        let pieces = try await self.client.withPermits(runs) {
            (run) async throws(FileClientError) in
            try await self.remote.pieces(of: run, pieceBytes: pieceBytes)
        }
        return await self.client.environment.blocking(.compute) {
            PieceIndex(pieces.flatMap { $0 }, pieceBytes: pieceBytes)
        }
    }

    /// Returns the matches that begin in a local block.
    private func matches(
        of index: PieceIndex, in block: Int
    ) async throws(FileClientError) -> [PieceIndex.Match] {
        let range = self.localHashes.range(block)
        return try await self.client.environment.onDisk { () throws(FileError) in
            // A piece that begins at the block's last byte extends into the next block.
            let bytes = try self.local.read(
                range.count + index.pieceBytes - 1, at: range.lowerBound)
            return index.search(bytes, at: range.lowerBound, sha256: SHA256.hash)
        }
    }

    /// Groups ascending numbers into ranges of at most `maxCount` consecutive ones.
    private static func runs(of blocks: [Int], maxCount: Int) -> [Range<Int>] {
        var runs: [Range<Int>] = []
        for block in blocks {
            if let last = runs.last, last.upperBound == block, last.count < maxCount {
                runs[runs.count - 1] = last.lowerBound..<block + 1
            } else {
                runs.append(block..<block + 1)
            }
        }
        return runs
    }
}

extension BlockHashes {
    fileprivate func size(of blocks: [Int]) -> UInt64 {
        blocks.reduce(0) { $0 + UInt64(self.range($1).count) }
    }
}
