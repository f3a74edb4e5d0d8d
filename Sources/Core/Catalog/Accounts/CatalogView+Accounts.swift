import OrderedStorage
import Primitives

extension CatalogView {
    public var users: UsersView { UsersView(self) }

    public func accessKey(_ id: AccessKeyID) throws(StoreError) -> AccessKey? {
        try self.get(Tables.accessKeys[id])
    }
}
