// GeoIP finds the location of an IP address in an operator's MaxMind DB file, with libmaxminddb.
//
// Start with `GeoIPDatabase`. It reads the file through `FileSystem`, so the simulator runs it too.

import CGeoIPShim
import Catalog
import IORuntime
import Signing

/// Why a file can't serve as a GeoIP database.
package struct GeoIPError: Error, CustomStringConvertible {
    package let description: String
}

/// A verified copy of a database in memory, which no longer depends on the file or its disk.
///
/// `@unchecked Sendable`: lookups only read the library's state.
package final class GeoIPDatabase: @unchecked Sendable {
    private static let readBytes = 1 << 20

    private let handle: OpaquePointer

    /// Copies and verifies a file. Blocking.
    ///
    /// - Parameter status: What the file must still have afterwards, or the copy may be torn.
    /// - Throws: `FileError`, or `GeoIPError` if it is too large, damaged or has no coordinates.
    package init(
        _ path: String, status: FileStatus, in files: any FileSystem, limitBytes: Int
    ) throws {
        func failure(_ reason: String) -> GeoIPError {
            GeoIPError(description: "\(path): \(reason)")
        }
        guard status.sizeBytes > 0 else { throw failure("it is empty") }
        guard status.sizeBytes <= UInt64(limitBytes) else {
            throw failure("it is larger than \(limitBytes >> 20) MiB; raise --memory")
        }
        guard let handle = holdfast_geoip_create() else { throw failure("cannot create a copy") }
        self.handle = handle
        let file = try files.open(path, .read)
        defer { file.close() }
        for offset in stride(from: 0, to: status.sizeBytes, by: Self.readBytes) {
            let bytes = try file.read(Self.readBytes, at: offset)
            guard holdfast_geoip_append(handle, bytes, bytes.count) else {
                throw failure("out of memory")
            }
        }
        guard try files.status(path) == status else { throw failure("it is being written") }
        if let problem = holdfast_geoip_open(handle) { throw failure(String(cString: problem)) }
    }

    deinit { holdfast_geoip_destroy(self.handle) }

    /// Returns where an address is, or `nil` if the database has no coordinates for it.
    package func location(of address: IPAddress) -> GeoLocation? {
        var found = holdfast_coordinates()
        let isFound = withExtendedLifetime(self) {
            holdfast_geoip_find(self.handle, address.bytes, address.bytes.count, &found)
        }
        return isFound ? GeoLocation(latitude: found.latitude, longitude: found.longitude) : nil
    }
}

extension GeoLocation {
    /// Returns the great-circle distance.
    package func kilometers(to other: GeoLocation) -> Int {
        Int(
            holdfast_kilometers_between(
                holdfast_coordinates(latitude: self.latitude, longitude: self.longitude),
                holdfast_coordinates(latitude: other.latitude, longitude: other.longitude)))
    }
}
