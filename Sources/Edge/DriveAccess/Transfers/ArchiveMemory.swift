import IORuntime
import ObjectAccess
import Primitives

/// Charges an archive's memory to its tenant, for as long as the archive exists.
///
/// It throws `OverloadError` instead of waiting, because other archives may take hours.
final class ArchiveMemory {
    /// Enough for a page of a listing, and for the small files that are read ahead.
    private static let baseBytes = 4 << 20

    private let budget: FairBudget
    private let ticket: FairBudget.Ticket

    init(_ drives: DriveAccess) throws {
        let budget = drives.objects.blocks.archives
        guard let ticket = budget.takeNow(Self.baseBytes) else { throw OverloadError(.readMemory) }
        (self.budget, self.ticket) = (budget, ticket)
    }

    deinit { self.budget.release(self.ticket) }

    func grow(by bytes: Int) throws {
        guard self.budget.extend(self.ticket, by: bytes) else { throw OverloadError(.readMemory) }
    }
}
