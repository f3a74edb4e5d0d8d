import OrderedStorage
import Primitives
import Wire

/// Whether a restore may replace the rows of slots.
public enum Vacancy: UInt8, CommandOutcome {
    /// The slots have no owner, or hold only the first administrator with an empty drive, and
    /// access keys.
    case vacant = 176
    /// The group has adopted the slots in this restore.
    case restored = 177
    /// The slots hold another user, a team, a bucket, a file or a folder.
    case inUse = 178
    /// The group never owned some of the slots, or knows a later epoch.
    case slotsBusy = 174
}
