import Catalog
import CatalogSupport
import Foundation
import OrderedStorage
import Primitives
import TestSupport
import Testing
import Wire

/// `FUZZ_SEEDS=1000 ops/test CatalogTests FuzzTests` runs more seeds.
@Suite(.ci) struct FuzzTests {
    private static let seeds =
        1...(ProcessInfo.processInfo.environment["FUZZ_SEEDS"].flatMap { UInt64($0) }
        ?? Tier.pick(12, long: 200))

    @Test(arguments: seeds)
    func `hostile users can't stall or damage a drive, or exceed their rights`(seed: UInt64) throws
    {
        let world = try DriveWorld(quotaBytes: seed.isMultiple(of: 3) ? 3_000 : nil)
        var fuzzer = try DriveFuzzer(world, seed: seed)
        for _ in 0..<80 { try fuzzer.step() }
        try fuzzer.occupyChosenNames()
        try DriveChecker.checkRows(of: world.group)
        guard seed.isMultiple(of: 3) else { return }
        let parts = fuzzer.history.count { $0.command is PutPart }
        try expectEqual(PayerChecker(world, sentParts: parts).excesses, [])
    }

    /// Mutates a sample of every command, and commands that refer to what the drive really holds.
    @Test(.full, arguments: seeds)
    func `no arguments make any command fail or write a row that can't be read`(seed: UInt64) throws
    {
        var random = SeededGenerator(seed: seed)
        let world = try Self.populatedWorld()
        let system = CatalogGroup(.system)
        try system.open(client)
        try system.send(try SystemTests.bootstrap())
        var fuzzer = try DriveFuzzer(world, seed: seed)
        for _ in 0..<20 { try fuzzer.step() }

        let samples = try CatalogFormatTests.operations() + fuzzer.history.suffix(40)
        for sample in (samples + samples + samples).shuffled(using: &random) {
            let group = sample.rules.scope == .systemGroup ? system : world.group
            let command = Self.mutated(sample, at: group.index, using: &random)
            let applied = try group.apply([group.command(command)])
            try #require(applied.results != [.refused(.overBudget)], "\(command)")
        }
        for group in [world.group, system] { try DriveChecker.checkRows(of: group) }
        try DriveChecker(world.drive, in: world.group).checkSums()
    }

    /// Returns a group with the bucket, upload and slots that the samples refer to.
    private static func populatedWorld() throws -> DriveWorld {
        let group = try CatalogGroup.withBucket()
        try group.send(
            OpenUpload(
                bucket: photos, key: key("u"), sealedFor: photosVersion,
                attributes: ObjectAttributes()))
        try group.own(Set(try CatalogFormatTests.operations().compactMap(\.slot)).sorted())
        return try DriveWorld(group)
    }

    /// Overwrites some bytes with boundary values or values in use.
    private static func mutated(
        _ sample: AnyCommand, at index: LogIndex, using random: inout SeededGenerator
    ) -> AnyCommand {
        for _ in 0..<20 {
            var bytes = sample.encoded
            guard bytes.count > 1, Int.random(in: 0..<5, using: &random) > 0 else { break }
            let version = UInt64.random(in: 0...index.rawValue, using: &random) << 16
            let numbers: [UInt64] = [0, 1, 2, 7, version, .max, .max - 1, .max >> 1, 1 << 63]
            let number = numbers[.random(in: numbers.indices, using: &random)]
            let start = Int.random(in: 1..<bytes.count, using: &random)
            let width = min([1, 4, 8, 8][.random(in: 0..<4, using: &random)], bytes.count - start)
            for offset in 0..<width {
                bytes[start + offset] = UInt8(truncatingIfNeeded: number >> (8 * offset))
            }
            if let command = try? AnyCommand(decoding: bytes), command != sample { return command }
        }
        return sample
    }
}
