import ClusterClient
@_spi(Unrestricted) import ObjectAccess

extension Metadata {
    /// The client itself, for tests and checkers that act as the cluster's operator.
    package var cluster: ClusterClient { self.unrestrictedClient }
}
