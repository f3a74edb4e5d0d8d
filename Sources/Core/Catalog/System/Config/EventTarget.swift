import Primitives
import Wire

/// The name of a receiver in `ConfigSection.bucketEvents`.
public struct EventTarget: Hashable, ValidatedText, KeyText {
    public static let maxCount = 16

    public let text: String

    public init?(_ text: String) {
        guard (1...64).contains(text.utf8.count),
            PercentCoding.encode(text.utf8).count == text.utf8.count
        else { return nil }
        self.text = text
    }
}
