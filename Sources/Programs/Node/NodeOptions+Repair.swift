import MetaNode
import Primitives
import Settings
import StoreNode

/// The settings by which copies of chunks are made good.
extension NodeOptions {
    /// Their names, as options, variables and lines of a file.
    package static let repairSettings = ["store-patience", "repair-rate-mib"]

    /// From a second, for clusters that are there to be tried out, to a year.
    private static let timeout: ClosedRange<Int64> = 1...31_536_000
    private static let mebibytes = 1...65_536

    package mutating func readRepairSettings(_ sources: SettingSources) throws(SettingsError) {
        if let seconds = try sources.seconds("store-patience", in: Self.timeout) {
            self.placement.storeTimeout = .seconds(seconds)
        }
        if let mebibytes = try sources.number("repair-rate-mib", in: Self.mebibytes) {
            self.janitor.copyBytesPerSecond = mebibytes << 20
        }
    }
}
