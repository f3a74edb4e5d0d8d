import FileClient

/// Why a scenario could not be carried to its end.
package enum ChaosError: Error, Equatable, Sendable, CustomStringConvertible {
    case cluster(ProcessClusterError)
    case client(FileClientError)

    package var description: String {
        switch self {
        case .cluster(let fault): fault.description
        case .client(let fault): fault.description
        }
    }
}
