import FileClient

/// An error that aborted a scenario.
package enum ChaosError: Error, Equatable, Sendable, CustomStringConvertible {
    case cluster(ProcessClusterError)
    case client(FileClientError)

    package var description: String {
        switch self {
        case .cluster(let error): error.description
        case .client(let error): error.description
        }
    }
}
