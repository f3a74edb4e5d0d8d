import OrderedStorage
import Primitives

extension OpenEntry {
    var system: SystemRows { SystemRows(entry: self) }
    var secrets: Secrets { Secrets(entry: self) }

    /// Stores the clock, and cuts the backup hold to its lifetime if log time has gone back.
    func setClock(_ clock: GroupClock) throws(StoreError) {
        self.storeClock(clock)
        guard let hold = try self.view.backupHold(), hold.lifespan.start > self.now else { return }
        let cut = BackupHold(holder: hold.holder, expires: self.now + BackupHold.lifetime)
        self.put(Tables.backupHold.key, cut)
    }
}
