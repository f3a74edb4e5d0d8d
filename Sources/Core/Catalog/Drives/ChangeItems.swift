import OrderedStorage
import Primitives
import Wire

/// Applies several commands on one drive's items, in order. Each succeeds or fails independently.
///
/// For a small change, its call, its place in a command stream and its share of a log entry cost
/// more than the change itself. This command only saves those. Each change runs as the command that
/// it is, with its own subject, conditions, change number and audit entry.
///
/// There are two ways in which a sender gets fewer outcomes than it has sent changes:
///
/// - The command ends early once it has done a fair amount of work. The sender repeats the rest.
/// - Some refusals, such as that for a lock, are found halfway through a change, and can only roll
///   back the whole command. The sender then submits the changes one by one.
///
/// For example, ada deletes a, b and c, and ben has already deleted b. She gets three outcomes, of
/// which the second is `noSuchItem`. If he had locked b instead, she would get only `locked`, and
/// all three would still be there.
@Wire public struct ChangeItems: Command {
    public static let rules = CommandRules(
        tag: 391, scope: .dataGroups, proposer: .edge, grows: true)
    /// The size of the outcomes at which the command ends. Its command stream keeps them.
    private static let maxOutcomeBytes = 96 << 10

    /// A command that can be part of a batch. None of them may change a grant, since the entry
    /// caches those for a whole command, or have `CommandRules.destroysHistory`.
    @Wire public enum Change: WireMessage, Equatable {
        @Tag(1) case createFolder(CreateFolder)
        @Tag(2) case copy(CopyFile)
        @Tag(3) case move(MoveItem)
        @Tag(4) case delete(DeleteItem)
        @Tag(5) case put(PutFile)
        @Tag(6) case setMetadata(SetFileMetadata)
        @Tag(7) case setProperties(SetProperties)

        public var command: any ItemCommand {
            switch self {
            case .createFolder(let command): command
            case .copy(let command): command
            case .move(let command): command
            case .delete(let command): command
            case .put(let command): command
            case .setMetadata(let command): command
            case .setProperties(let command): command
            }
        }
    }

    @Label("_") @Limit(CatalogLimits.filesPerCommand) public let changes: [Change]
    @Label("in") public let drive: BucketName

    @Wire public enum Outcome: CommandOutcome {
        /// The outcomes of the first changes, and at least of one. The others weren't tried.
        @Tag(233) @Limit(CatalogLimits.filesPerCommand) case itemsChanged([DriveOutcome])
        /// Nothing has changed, because one change was rolled back. This is that change's
        /// `DriveOutcome`, whose tag it must have.
        @Tag(85) case driveRefused(DriveRefusal)
    }

    public var slot: Slot? { self.drive.slot }

    /// Deletions must be possible on a full disk.
    public var grows: Bool { self.changes.contains { $0.command.grows } }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var (outcomes, sizeBytes) = ([DriveOutcome](), 0)
        for change in self.changes {
            if !outcomes.isEmpty {
                guard entry.hasSpareRows, entry.hasVersions(for: 1),
                    sizeBytes < Self.maxOutcomeBytes,
                    try entry.tree(of: self.drive)?.readers.isSpent != true
                else { break }
                entry.takeNextVersion()
            }
            let outcome = try self.apply(change.command, to: entry)
            sizeBytes += outcome.encoded.count
            outcomes.append(outcome)
        }
        return .itemsChanged(outcomes)
    }

    private func apply(
        _ part: some ItemCommand, to entry: OpenEntry
    ) throws(StoreError) -> DriveOutcome {
        // The group is only known to own this drive's slot.
        guard part.drive == self.drive else { return .driveRefused(.noSuchDrive) }
        if let refusal = part.scopeRefusal {
            return refusal.read(as: DriveOutcome.self) ?? .driveRefused(.forbidden)
        }
        return try entry.run(part: part)
    }
}
