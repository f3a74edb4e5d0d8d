import OrderedStorage
import Placement
import Primitives
import Wire

/// Returns those of the layout, group table and node list that are newer than the known versions,
/// or `.absent` before bootstrap.
@Wire public struct TablesQuery: Query {
    public static let rules = QueryRules(tag: 33, mayAnswerFromMemory: true)

    public let known: TableVersions

    public func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<ClusterTables> {
        guard let layout = try view.layout(), let table = try view.groupTable() else {
            return .absent
        }
        // Reading the nodes needs a scan, so do it only if they have changed.
        let version = try view.nodesVersion()
        return .found(
            ClusterTables(
                layout: layout.version > self.known.layout ? layout : nil,
                groupTable: table.version > self.known.groupTable ? table : nil,
                nodes: version > self.known.nodes
                    ? ClusterTables.Nodes(version: version, records: try view.nodes()) : nil,
                backup: try view.backupStatus(), versions: try VersionTable.stored(in: view),
                isRestoring: try view.restore()?.isFinished == false,
                acmeRevision: try view.acmeState().revision))
    }
}
