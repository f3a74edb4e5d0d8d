import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess

/// Operations whose 403 responses name the role that the user lacks.
extension FilesRequest {
    /// Runs a call that requires a role on some items, which need not exist.
    @discardableResult
    func perform<Value>(
        as role: DriveRole, on files: FileReference..., call: () async throws -> Value
    ) async throws -> Value {
        do { return try await call() } catch {
            throw await self.refusal(error, as: role, on: files)
        }
    }

    func refusal(
        _ error: any Error, as role: DriveRole, on files: [FileReference]
    ) async -> Refusal {
        guard error as? DriveRefusal == .forbidden else { return Refusal(of: error) }
        var lower: DriveRole?
        for file in files where lower == nil {
            lower = await self.role(on: file).flatMap { $0 < role ? $0 : nil }
        }
        return .needs(role, has: lower)
    }

    /// Returns the user's role on an item or on its nearest existing ancestor, or `nil` if it is
    /// unknown.
    private func role(on file: FileReference) async -> DriveRole? {
        var path = file.path
        while true {
            do {
                return try await self.drive(file.drive).find(path).role
            } catch {
                guard error is DriveRefusal, !path.names.isEmpty else { return nil }
                path = ItemPath(from: path.start, path.names.dropLast())
            }
        }
    }

}

extension Refusal {
    /// - Parameter role: The user's role, or `nil` if it suffices on the item but not its folder.
    static func needs(_ needed: DriveRole, has role: DriveRole?) -> Refusal {
        let detail =
            role.map { "This requires the \(needed) role, but your role is \($0)" }
            ?? "This requires the \(needed) role on the parent folder"
        return Refusal(.role, code: "forbidden", detail)
    }
}
