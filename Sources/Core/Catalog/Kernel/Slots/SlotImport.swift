import OrderedStorage
import Primitives
import Wire

/// The progress of an import. The row exists from an attempt's first `ClearImport` until the group
/// adopts the slots.
@Wire struct SlotImport: WireMessage, Equatable {
    let slots: SlotRange
    let epoch: Epoch
    var stage: Stage

    @Wire enum Stage: WireMessage, Equatable {
        /// The group is erasing its old rows of the slots from this position. Ends when none
        /// remain.
        @Tag(1) case clearing(SlotErasure)
        /// The group has imported this many batches. Ends when it adopts the slots.
        @Tag(2) case importing(batches: UInt64)
    }
}

/// The position at which erasing resumes.
@Wire struct SlotErasure: WireMessage, Equatable {
    var section: SlotSection
    /// The next key, or `nil` for the start of the section.
    @Limit(CatalogLimits.rowKeyBytes) var next: [UInt8]?

    static let beginning = SlotErasure(section: .first, next: nil)
}

/// The progress of a `DropRows`.
@Wire struct SlotDrop: WireMessage, Equatable {
    let slots: SlotRange
    var erasure: SlotErasure
}
