import OrderedStorage
import Placement
import Primitives
import Wire

/// Returns those of the layout, group table and node list that are newer than the known versions,
/// or `.absent` before bootstrap.
@Wire public struct TablesQuery: Query {
    public static let rules = QueryRules(tag: 33, mayAnswerFromMemory: true)

    public let known: TableVersions

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<ClusterTables> {
        let key = Tables.layout.key
        guard let layout = try view.value(key.kind.family, key.bytes),
            let table = try view.groupTable()
        else { return .absent }
        // Every node asks every few seconds, and the layout grows with their number.
        let isKnown = (try? Layout.version(ofEncoded: layout) <= self.known.layout) ?? false
        let versions = try VersionTable.stored(in: view)
        // Reading the nodes needs a scan, so do it only if they have changed.
        let version = try view.nodesVersion()
        return .found(
            ClusterTables(
                layout: isKnown ? nil : try key.decode(layout),
                groupTable: table.version > self.known.groupTable ? table : nil,
                nodes: version > self.known.nodes
                    ? ClusterTables.Nodes(version: version, records: try view.nodes()) : nil,
                backup: try view.backupStatus(),
                versions: versions?.revision == self.known.versions ? nil : versions,
                isRestoring: try view.restore()?.isFinished == false,
                acmeRevision: try view.acmeState().revision,
                masterKeys: try view.get(Tables.masterKeys.key)))
    }
}
