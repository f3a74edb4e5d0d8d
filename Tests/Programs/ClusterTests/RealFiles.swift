import Foundation
import IORuntime
import Primitives

/// Real files of all sizes, taken from the Swift toolchain that runs the tests.
struct RealFiles {
    struct Item: Sendable {
        let path: String
        /// The path relative to the toolchain.
        let name: String
        let sizeBytes: Int
    }

    let items: [Item]
    var totalBytes: Int { self.items.reduce(0) { $0 + $1.sizeBytes } }

    /// Larger files would add time but no coverage.
    private static let largestBytes = 64 << 20

    /// Picks up to `perSize` regular files, by name, for each power of two of size, up to a total
    /// of `limitBytes`.
    init(limitBytes: Int, perSize: Int) throws {
        let root = try Self.toolchain()
        guard let walker = FileManager.default.enumerator(atPath: root) else {
            throw TestError("\(root) cannot be read")
        }
        var bySize: [Int: [Item]] = [:]
        for case let name as String in walker {
            let attributes = walker.fileAttributes ?? [:]
            guard attributes[.type] as? FileAttributeType == .typeRegular,
                let size = attributes[.size] as? Int, size <= Self.largestBytes
            else { continue }
            let power = Int.bitWidth - size.leadingZeroBitCount
            bySize[power, default: []].append(
                Item(path: root + "/" + name, name: name, sizeBytes: size))
        }
        var items: [Item] = []
        var total = 0
        for power in bySize.keys.sorted() {
            for item in (bySize[power] ?? []).sorted(by: { $0.name < $1.name }).prefix(perSize)
            where total + item.sizeBytes <= limitBytes {
                items.append(item)
                total += item.sizeBytes
            }
        }
        self.items = items
    }

    /// Returns the directory that contains `bin/swift`, found through `PATH`.
    private static func toolchain() throws -> String {
        for directory in (ProgramEnvironment.variable("PATH") ?? "").split(separator: ":") {
            let program = URL(fileURLWithPath: "\(directory)/swift").resolvingSymlinksInPath()
            guard FileManager.default.isExecutableFile(atPath: program.path) else { continue }
            return program.deletingLastPathComponent().deletingLastPathComponent().path
        }
        throw TestError("there is no swift on PATH")
    }
}

/// Whether two files hold the same bytes.
func haveSameBytes(_ one: String, _ other: String, _ environment: any Environment) async throws
    -> Bool
{
    let files = environment.files
    return try await environment.blocking(.disk) { () throws(FileError) -> Bool in
        let (a, b) = (try files.open(one, .read), try files.open(other, .read))
        defer {
            a.close()
            b.close()
        }
        var offset: UInt64 = 0
        while true {
            let (left, right) = (try a.read(1 << 20, at: offset), try b.read(1 << 20, at: offset))
            guard left == right else { return false }
            guard !left.isEmpty else { return true }
            offset += UInt64(left.count)
        }
    }
}
