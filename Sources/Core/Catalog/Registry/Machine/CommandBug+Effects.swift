import OrderedStorage
import Primitives

extension CommandBug {
    /// Misbehaves at the end of a command, if the simulator has planted a bug in it.
    static func runPlanted(after command: any Command, in entry: OpenEntry) throws(StoreError) {
        if CommandBug.dutyCrash.isPlanted, command is AuthorizeDeletions {
            throw .misuse("a planted bug crashes the leader")
        }
        guard command is CopyObject else { return }
        switch CommandBug.allCases.first(where: \.isPlanted) {
        case nil, .dutyCrash: break
        case .crash: throw .misuse("a planted bug crashes the leader")
        case .endlessLoop: while true { try entry.meter.countRow() }
        case .invalidRow: entry.put(CatalogFamilies.rows, Tables.repairLedger.key.bytes, [])
        case .longKey: entry.delete(CatalogFamilies.rows, Array(repeating: 0, count: 1 << 16))
        case .hugeEntry:
            let value = [UInt8](repeating: 0, count: CatalogLimits.entryBytes)
            entry.put(CatalogFamilies.rows, Tables.configuration.key.bytes, value)
        case .failure: throw .corrupt("a planted bug fails the command")
        }
    }
}
