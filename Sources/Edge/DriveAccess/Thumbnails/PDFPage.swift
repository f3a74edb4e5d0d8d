import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// A page of a PDF, TIFF or HEIF file as an image, or why there is none. Pages aren't stored, since
/// a small file can have any number of them.
package enum PDFPage {
    case rendered(jpeg: [UInt8], pageCount: UInt32)
    case noSuchPage(pageCount: UInt32)
    case encrypted, unreadable, tooLarge
    /// This edge lacks libvips or Landlock.
    case unsupported

    private static let timeout: Duration = .seconds(20)
    private static let outputBytes = 2 << 20

    /// Renders a page in one of the thumbnail processes, and charges its time to the tenant.
    ///
    /// - Parameters:
    ///   - number: The page, counting from 1. With 0, the pages are only counted.
    ///   - deadline: How long to wait for a process.
    package static func render(
        _ number: UInt32, of file: FoundObject, under permission: ReadPermission,
        _ drives: DriveAccess, on loop: any EventLoop, startingBy deadline: Instant
    ) async throws -> PDFPage {
        guard file.head.size <= drives.thumbnails.maxFileBytes else { return .tooLarge }
        let permit = try await drives.takeDecoder(on: loop, by: deadline)
        let began = loop.now
        defer { drives.release(permit, after: loop.now - began) }
        let reader = try await permission.open(file)
        let start = try await reader.collect(0..<1_024)
        let decoder = FileSignatures.decoder(for: start, named: nil)
        let isImage = decoder == .image || decoder == .heif
        guard isImage || start[...].containsBytes(ArraySlice("%PDF".utf8)) else {
            return .unreadable
        }
        let outcome = try await drives.thumbnails.run(
            ["page", "\(number)"], on: [0..<file.head.size], of: reader, in: permission.drive,
            outputBytes: Self.outputBytes, timeout: Self.timeout)
        switch outcome?.result ?? .invalidInput {
        case .done(let records):
            let text = String(repairing: records.first ?? [])
            guard let count = UInt32(text) else {
                return text == "encrypted" ? .encrypted : .unreadable
            }
            guard records.count == 2 else { return .noSuchPage(pageCount: count) }
            return .rendered(jpeg: records[1], pageCount: count)
        // A retry would occupy a process for just as long.
        case .invalidInput, .unavailable: return .unreadable
        case .unsupported: return .unsupported
        }
    }
}
