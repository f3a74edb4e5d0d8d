import Backup
import Cryptography
import IORuntime
import OrderedStorage

/// What an operator exports from.
package enum ExportOrigin: Sendable {
    /// With `setAside`, only the files of the replica of that name; see `SetAsideReplicas`.
    case nodes([String], MasterKeyRing, setAside: String? = nil, open: StoppedNodes.Opener)
    case backup(BackupReader)

    /// Writes the current files to a new or empty directory.
    ///
    /// - Parameters:
    ///   - names: The drives and buckets to export, or none to export all.
    ///   - stores: Opens temporary stores inside `directory`.
    package func export(
        to directory: String, only names: [String] = [], in environment: any Environment,
        stores: any StoreFactory, report: @escaping FileExport.Report
    ) async throws {
        let target = try await environment.blocking(.disk) {
            try ExportTarget(directory, stores: stores, in: environment)
        }
        var failure: (any Error)?
        do {
            let source = try await self.open(target, environment, report)
            try await FileExport(
                source: source, target: target, environment: environment, report: report,
                masterKeys: self.masterKeys
            ).run(only: names)
        } catch { failure = error }
        do {
            try await environment.blocking(.disk) { try target.close() }
        } catch { failure = failure ?? error }
        if let failure { throw failure }
    }

    private var masterKeys: MasterKeyRing {
        switch self {
        case .nodes(_, let keys, _, _): keys
        case .backup(let reader): reader.backup.masterKeys
        }
    }

    private func open(
        _ target: ExportTarget, _ environment: any Environment,
        _ report: @escaping FileExport.Report
    ) async throws -> any ExportSource {
        switch self {
        case .nodes(let directories, _, let setAside, let open):
            try await environment.blocking(.disk) {
                try StoppedNodes(
                    directories, setAside: setAside, open: open, scratch: target, in: environment,
                    report: report)
            }
        case .backup(let reader):
            try await BackupSource(reader, scratch: target, in: environment, report: report)
        }
    }
}
