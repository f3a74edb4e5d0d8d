import Primitives

/// How many photos and videos in a folder say where they were taken, or whether one file does.
@Memberwise public struct PhotoLocationsDocument: APIDocument {
    public let withLocation: Int
    /// Whether all of them have been examined.
    public let complete: Bool
}
