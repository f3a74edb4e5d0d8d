import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// The parts of a `FileUpload` that are to become its file.
package struct UploadParts {
    let name: UploadName
    /// The upload's revision before the parts were listed.
    var revision: UInt64 = 0
    /// The parts, in ascending order.
    package internal(set) var kept: [ListedPart] = []
    var leftOut = PartSet()

    package mutating func keep(only numbers: [PartNumber]) {
        let numbers = Set(numbers)
        for part in self.kept where !numbers.contains(part.number) {
            _ = self.leftOut.insert(part.number)
        }
        self.kept.removeAll { !numbers.contains($0.number) }
    }

    var checksums: [ObjectChecksum] { ObjectChecksum.crc32(ofParts: self.kept).map { [$0] } ?? [] }

    func table() throws -> PartTable {
        try self.kept.reduce(into: PartTable()) { table, part in
            guard table.append(part.number, sizeBytes: part.size) else {
                throw AccessError.bodyTooLarge(limitBytes: CatalogLimits.objectBytes)
            }
        }
    }

    /// Opens the concatenated parts.
    package func read(from objects: ObjectAccess, on loop: any EventLoop) async throws
        -> ObjectReader
    {
        try await objects.read(
            self.table(), of: self.name, on: loop, deadline: objects.callDeadline)
    }
}
