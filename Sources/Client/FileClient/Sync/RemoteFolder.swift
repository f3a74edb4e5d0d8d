/// A folder in a drive, as a sync client sees it: items are addressed by number, and every write is
/// conditional.
///
/// All methods fail over between edges and can be cancelled.
package struct RemoteFolder: Sendable {
    package let client: FileClient
    /// The drive's name as it appears in item IDs.
    package let drive: String
    /// The folder's item number.
    package let number: UInt64
    /// An opaque token that changes when the drive is restored from a backup, which reuses item
    /// numbers. A write that sends an outdated one is refused with `drive-restored`.
    package let life: String

    package init(client: FileClient, drive: String, number: UInt64, life: String) {
        self.client = client
        self.drive = drive
        self.number = number
        self.life = life
    }

    var api: DriveClient { DriveClient(edges: self.client.edges) }

    /// Returns the API's ID of an item in the drive, such as `ada:1k9x`.
    package func id(_ number: UInt64) -> String { "\(self.drive):\(String(number, radix: 36))" }
}
