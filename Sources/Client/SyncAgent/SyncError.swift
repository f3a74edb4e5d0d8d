import FileClient
import IORuntime
import OrderedStorage

/// An error that stops the sync of a whole folder until it is fixed.
package enum SyncError: Error, Equatable, Sendable {
    /// The folder or its `.holdfast` folder is missing, as on a disk that is not mounted.
    case notMounted(folder: String)
    /// The folder of a share inside the synced folder has lost its place, marker or state.
    case shareMissing
    /// The local folder is already synced with another remote folder.
    case syncedElsewhere(remotePath: String)
    /// The folder is synced for a user other than the one who is signed in.
    case otherUser(String)
    /// The remote folder was deleted, or can't be accessed for now.
    case remoteFolderMissing
    /// The share was revoked.
    case revoked
    /// The agent's copy of the remote tree is wrong. It merges both sides again.
    case outdatedState(reason: String)
    /// Another release wrote the state, which is left as it is.
    case unsupportedState(version: Int)
    case remote(FileClientError)
    case file(FileError)
    case state(StoreError)

    /// Whether no edge could be reached.
    var isOffline: Bool {
        if case .remote(.retriesExhausted(_, _, _, nil, _)) = self { true } else { false }
    }
}

extension SyncError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .notMounted(let folder):
            "\(folder)/.holdfast is missing; sync resumes when the folder is mounted again. "
                + "If you deleted it, create it as an empty folder"
        case .shareMissing: "its folder was moved, or is being deleted"
        case .syncedElsewhere(let path):
            "the folder is already synced with \(path); run 'holdfast sync remove' on it first"
        case .otherUser(let user):
            "the folder is synced as \(user); sign in as \(user), or run 'holdfast sync remove'"
        case .remoteFolderMissing:
            "the remote folder was deleted, or you lost access; sync resumes if it comes back"
        case .revoked:
            "you no longer have access to this share; any unsent edits are in the folder Unsynced"
        case .unsupportedState(let version):
            "the sync state has unsupported format version \(version); use the holdfast release "
                + "that wrote it, or run 'holdfast sync remove' and sync the folder again"
        case .outdatedState(let reason): "\(reason); comparing all files again"
        case .remote(.retriesExhausted(_, _, .overloaded, _, _)): "the server is busy"
        case .remote(.retriesExhausted(_, let edge, let last, let reason, let attempts)):
            FileClientError.retriesExhausted(
                subject: "can't reach the drive", edge: edge, last: last, reason: reason,
                attempts: attempts
            ).description
        case .remote(let error): "\(error)"
        case .file(let error): "\(error)"
        case .state(let error): "can't save the sync state: \(error)"
        }
    }
}
