import Catalog
import ClusterClient
import Gateway

/// The WebSocket over which the editors of a file exchange their changes.
enum RelayOperations {
    static func open(_ request: FilesRequest) async throws {
        let (user, file) = (try request.caller.user, try request.file)
        let member = RelayMember(name: user.displayName, user: user.name)
        try await request.perform(as: .editor, on: file) {
            try await RelaySocket.open(file.start, as: member, for: request, request.gateway)
        }
    }
}
