import OrderedStorage
import Primitives

extension CatalogView {
    public func cluster() throws(StoreError) -> Cluster? { try self.get(Tables.cluster.key) }

    /// Returns all URL signing keys in ID order. Their private keys are wrapped.
    public func urlKeys() throws(StoreError) -> [URLKey] { try self.values(Tables.urlKeys.all) }
}
