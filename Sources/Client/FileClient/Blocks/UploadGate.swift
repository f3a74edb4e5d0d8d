import IORuntime
import Synchronization

/// Lets the caller of an upload decide at the last moment whether the file is stored.
///
/// An upload can take hours. If the user takes the file out of a shared folder meanwhile, it must
/// not appear there afterwards.
package final class UploadGate: Sendable {
    private let state: Mutex<(path: String, isAbandoned: Bool, isClosed: Bool)>
    private let find: @Sendable (_ path: String) async -> Presence

    /// What is at a file's path.
    package enum Presence: Sendable {
        case present
        /// The file has left its folder, so its parts are of no use.
        case gone
        /// Its folder has moved, and the upload may be resumed from the new path.
        case elsewhere
    }

    package init(path: String, find: @escaping @Sendable (_ path: String) async -> Presence) {
        self.state = Mutex((path, false, false))
        self.find = find
    }

    /// Whether the cluster should delete the parts if the upload fails or is canceled.
    package var isAbandoned: Bool {
        get { self.state.withLock { $0.isAbandoned } }
        set { self.state.withLock { $0.isAbandoned = newValue } }
    }

    /// Follows the file after a rename that doesn't matter to the upload.
    package func relocate(to path: String) { self.state.withLock { $0.path = path } }

    /// Lets the upload send its parts, but not store the file, which has moved.
    package func close() { self.state.withLock { $0.isClosed = true } }

    /// - Throws: `.file` unless the file is still at its path.
    func check() async throws(FileClientError) {
        let (path, _, isClosed) = self.state.withLock { $0 }
        let presence = isClosed ? .elsewhere : await self.find(path)
        if presence == .gone { self.isAbandoned = true }
        guard presence == .present else { throw .file(.notFound(path: path)) }
    }
}
