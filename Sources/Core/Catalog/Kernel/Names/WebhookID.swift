import Primitives
import Wire

/// The cluster-wide ID of a webhook, such as `ada:1f3c`.
@Wire public struct WebhookID: WireMessage, Hashable, CustomStringConvertible {
    @Label("_") public let number: UInt64
    @Label("in") public let drive: BucketName

    public var description: String { "\(self.drive):\(String(self.number, radix: 16))" }
}
