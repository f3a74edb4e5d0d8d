import Primitives
import Wire

/// A position on Earth, to four decimal places of a degree.
@Wire public struct GeoLocation: WireMessage, Equatable, CustomStringConvertible {
    /// What an error message asks for.
    public static let syntax = "latitude and longitude in degrees, such as 38.72,-9.14"
    private static let unitsPerDegree = 10_000.0

    private let north: Int32
    private let east: Int32

    /// Returns `nil` if a number of degrees is out of range.
    public init?(latitude: Double, longitude: Double) {
        guard abs(latitude) <= 90, abs(longitude) <= 180 else { return nil }
        self.north = Int32((latitude * Self.unitsPerDegree).rounded())
        self.east = Int32((longitude * Self.unitsPerDegree).rounded())
    }

    /// Parses `LATITUDE,LONGITUDE`. Maps put a space after the comma, so that is allowed.
    public init?(_ text: String) {
        let parts = text.splitBytes(separator: ",", omittingEmptySubsequences: false)
        guard parts.count == 2, let latitude = Double(parts[0]),
            let longitude = Double(parts[1].drop(while: { $0 == " " }))
        else { return nil }
        self.init(latitude: latitude, longitude: longitude)
    }

    public var latitude: Double { Double(self.north) / Self.unitsPerDegree }
    public var longitude: Double { Double(self.east) / Self.unitsPerDegree }
    public var description: String { "\(self.latitude),\(self.longitude)" }

    private var isWellFormed: Bool { abs(self.latitude) <= 90 && abs(self.longitude) <= 180 }
}
