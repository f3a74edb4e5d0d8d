import Primitives

/// Every kind of row. This file has those of the kernel, and each area adds its own.
enum Tables {
    static let applied = Table<NoKey, AppliedPosition>(0x01, paidBy: .cluster)
    /// The group's Raft configuration. Its value is opaque.
    static let configuration = Table<NoKey, Void>(0x09, paidBy: .cluster)
    static let clock = Table<NoKey, GroupClock>(0x0f, paidBy: .cluster)

    static let streamCount = Table<NoKey, StoredCount>(0x02, paidBy: .cluster)
    static let streams = Table<CommandStreamID, CommandStream>(0x20, paidBy: .cluster)
    static let streamsByLastUse = IndexTable<Key2<Timestamp, CommandStreamID>>(
        0x21, paidBy: .cluster)
    /// Each command stream's ring of results. A new result overwrites the one that left the window.
    static let results = Table<Key2<CommandStreamID, UInt16>, StoredResult>(0x22, paidBy: .cluster)

    static let slots = Table<Slot, SlotOwnership>(0x30, paidBy: .cluster)
    static let slotImports = Table<Slot, SlotImport>(0x31, paidBy: .cluster)
    static let slotDrops = Table<Slot, SlotDrop>(0x32, paidBy: .cluster)
    static let ownedSlots = Table<NoKey, SlotTally>(0x33, paidBy: .cluster)
    /// Each section's rows by expiry and, under the number 0, all rows by `Lifespan.stamp`.
    static let expiries = IndexTable<Key3<UInt8, Timestamp, SlotRowName>>(
        0x63, paidBy: .perAnyRow(2))

}
