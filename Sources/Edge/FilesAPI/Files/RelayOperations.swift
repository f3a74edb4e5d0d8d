import Catalog
import ClusterClient
import Gateway

/// The WebSocket over which the editors of a file exchange their changes.
enum RelayOperations {
    static func open(_ request: FilesRequest) async throws {
        let (user, file) = (try request.caller.user, try request.file)
        let name = user.displayName.isEmpty ? user.name.text : user.displayName
        try await request.perform(as: .editor, on: file) {
            try await RelaySocket.open(
                file.start, as: RelayMember(name: name, user: user.name), for: request,
                request.gateway)
        }
    }
}
