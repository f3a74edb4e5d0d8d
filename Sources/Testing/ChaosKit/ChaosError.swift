import FileClient

/// An error that aborted a scenario.
package enum ChaosError: Error, Equatable, Sendable, CustomStringConvertible {
    case cluster(ProcessClusterError)
    case client(FileClientError)
    /// A request that prepares the scenario failed, for this reason.
    case setup(String)

    package var description: String {
        switch self {
        case .cluster(let error): error.description
        case .client(let error): error.description
        case .setup(let reason): "cannot prepare the scenario: \(reason)"
        }
    }
}
