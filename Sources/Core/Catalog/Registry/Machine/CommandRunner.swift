import OrderedStorage
import Primitives
import Wire

/// Takes the commands of an entry through the steps that concern several areas.
struct CommandRunner {
    let entry: OpenEntry

    init(from savepoint: OpenEntry.Savepoint) { self.entry = OpenEntry(from: savepoint) }

    /// Performs the commands that have no result yet, until one aborts or the entry is full.
    ///
    /// - Returns: The command that aborted, or `nil`. After an abort, the entry must be discarded.
    func performRemaining(
        _ commands: ArraySlice<CatalogCommand>,
        until isFull: (_ next: Int, _ rows: Int) -> Bool = { _, _ in false }
    ) throws(StoreError) -> (index: Int, result: CommandResult)? {
        for index in self.entry.commandIndex..<commands.endIndex {
            if isFull(index, self.entry.totalRows) { break }
            do throws(StoreError) { try self.perform(commands[index]) } catch {
                guard error == .aborted else { throw error }
                return (index, self.entry.abortResult ?? .refused(.overBudget))
            }
        }
        return nil
    }

    /// Performs a command at most once per command stream and records its result.
    ///
    /// - Parameter rejection: A result to record instead of running the command.
    func perform(
        _ request: CatalogCommand, rejectedWith rejection: CommandResult? = nil
    ) throws(StoreError) {
        // Without its stored result, a retry looks like a new command.
        if PlantedBug.applyRetryTwice.isPlanted, let identity = request.identity {
            self.entry.delete(identity.resultKey)
        }
        try self.entry.perform(request.operation, as: request.identity) {
            () throws(StoreError) -> CommandResult in
            if let rejection { return rejection }
            return try self.run(request)
        }
    }

    private func run(_ request: CatalogCommand) throws(StoreError) -> CommandResult {
        let (entry, command) = (self.entry, request.operation.command)
        // Other commands access drive rows directly, so cached trees must be written first.
        try entry.finishTrees(unless: command)
        if let refusal = try entry.admit(command) { return refusal }
        if let refusal = command.scopeRefusal { return refusal }
        let result = try entry.run(command) { (result: CommandResult) throws(StoreError) in
            // A request's audit entries may be conditional on one result, such as success.
            if let audit = request.audit, audit.result ?? result == result {
                for new in audit.entries where new.slot == command.slot {
                    try entry.auditQueue.add(new)
                }
            }
            try CommandBug.runPlanted(after: command, in: entry)
        }
        try entry.finishTrees(unless: command)
        return result
    }
}
