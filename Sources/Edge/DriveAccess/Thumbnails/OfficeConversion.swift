import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Converts office files to PDFs and grids with LibreOffice. See ops/design/previews.md.
package enum OfficeConversion {
    /// The largest result that `CThumbnail/Office.c` writes, and the lengths of its two records.
    private static let outputBytes = (32 << 20) + 8

    /// Returns the stored PDF of an office file, and converts the file first if there is none. The
    /// caller has checked the right to read, and holds no decoder's permit.
    ///
    /// - Parameter deadline: How long to wait for a process.
    /// - Throws: `DecodeError` if the file can't be converted.
    package static func pdf(
        of file: FoundObject, _ format: FileFormat, in drive: BucketName, _ drives: DriveAccess,
        on loop: any EventLoop, startingBy deadline: Instant
    ) async throws -> FoundObject {
        // The number is an index into `components` in `CThumbnail/Office.c`.
        let (number, needs): (UInt64, DecoderPackage) =
            switch format.type {
            case .spreadsheet: (1, .calc)
            case .presentation: (2, .impress)
            case .document, .folder, .image, .video, .audio, .pdf, .archive, .other: (0, .writer)
            }
        let job = DecoderJob(
            name: "office", number: number, needs: needs, outputBytes: Self.outputBytes)
        let pdf = try await drives.derive(
            .pdf, of: file, from: file, by: job, in: drive, on: loop, startingBy: deadline
        ) { DerivedContent(bytes: $0) }
        guard let pdf else { throw DecodeError.failed(.damaged) }
        return pdf
    }

    /// Returns the stored grid of a spreadsheet, as `pdf` does its PDF.
    package static func grid(
        of file: FoundObject, in drive: BucketName, _ drives: DriveAccess, on loop: any EventLoop,
        startingBy deadline: Instant
    ) async throws -> FoundObject {
        // Component 3 is Calc too, but writes a grid instead of a PDF.
        let job = DecoderJob(name: "office", number: 3, needs: .calc, outputBytes: Self.outputBytes)
        let grid = try await drives.derive(
            .grid, of: file, from: file, by: job, in: drive, on: loop, startingBy: deadline
        ) { DerivedContent(bytes: $0) }
        guard let grid else { throw DecodeError.failed(.damaged) }
        return grid
    }
}
