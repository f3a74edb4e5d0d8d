import FileClient
import Primitives
import SyncPlan

extension SyncStatus {
    /// A question as the user sees it.
    @Memberwise package struct Question: Codable, Equatable, Sendable {
        package let id: String
        package let kind: SyncPlan.Question.Kind
        /// The item that the user has moved, or else the folder that the question is about.
        package var path: String
        /// Up to `maxListed` of `itemCount` paths. A folder stands for its contents.
        package var items: [String]
        package let itemCount: Int
        package var canBeRestored = false

        /// Whether confirming it lets other users read something.
        package var discloses: Bool { [.move, .replace, .upload].contains(self.kind) }

        /// The question with its answers, in one line.
        package var text: String {
            let items = TransferText.counted(self.itemCount, "item")
            let (confirm, restore) = (
                "holdfast sync confirm \(self.id)", "holdfast sync restore \(self.id)"
            )
            let undo = self.canBeRestored ? "move it back with \(restore)" : "move it back"
            let example = "such as \(self.items.first ?? "")"
            return switch self.kind {
            case .deletions:
                "\(TransferText.counted(self.itemCount, "deletion")) not sent to the server, "
                    + "\(example); run \(confirm) or \(restore)"
            case .move:
                "moving \(self.path) may let more users read the server's version of \(items), "
                    + "\(example); run \(confirm), or \(undo)"
            case .replace:
                "moving \(self.path) ends the shares and links of \(items) that you have edited, "
                    + "\(example); run \(confirm), or \(undo)"
            case .upload: "\(items) no longer ignored, \(example); upload with \(confirm)"
            case .ignore: "\(items) newly ignored, \(example); accept that with \(confirm)"
            case .trash:
                "no space in the local trash for \(items), \(example); exceed it with \(confirm)"
            }
        }
    }
}
