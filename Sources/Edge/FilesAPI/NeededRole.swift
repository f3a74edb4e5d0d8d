import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// Tells users which role they lack.
extension FilesRequest {
    /// Runs a call on a drive that needs a role. If the user has a lower one, the problem says which.
    ///
    /// - Parameter files: what the call is about. They need not exist.
    func carryOut<Value>(
        as role: DriveRole, on files: FileReference..., call: () async throws(DriveError) -> Value
    ) async throws(Problem) -> Value {
        do throws(DriveError) { return try await call() } catch {
            throw await self.problem(error, as: role, on: files)
        }
    }

    func problem(
        _ error: DriveError, as role: DriveRole, on files: [FileReference]
    ) async -> Problem {
        guard error == .refused(.forbidden) else { return Problem(error) }
        var lower: DriveRole?
        for file in files where lower == nil {
            lower = await self.role(on: file).flatMap { $0 < role ? $0 : nil }
        }
        return .needs(role, has: lower)
    }

    /// The user's role on a file, or on the nearest folder above it that is there. Nil if nobody can say.
    private func role(on file: FileReference) async -> DriveRole? {
        var path = file.path
        while true {
            do throws(DriveError) {
                return try await self.drives.find(
                    path, in: file.drive, for: try self.driveSubject,
                    deadline: self.exchange.deadline
                ).role
            } catch {
                guard case .refused = error, !path.names.isEmpty else { return nil }
                path = ItemPath(from: path.start, path.names.dropLast())
            }
        }
    }

    private var driveSubject: Subject {
        get throws(DriveError) {
            do throws(Problem) { return try self.subject } catch { throw .refused(.forbidden) }
        }
    }
}

extension Problem {
    /// - Parameter role: nil if the role on the file is enough, and the one on its folder isn't.
    static func needs(_ needed: DriveRole, has role: DriveRole?) -> Problem {
        let detail =
            role.map { "This needs the role \(needed), and you have the role \($0)" }
            ?? "This needs the role \(needed) on the folder that it is in"
        return Problem(.forbidden, "forbidden", detail)
    }
}
