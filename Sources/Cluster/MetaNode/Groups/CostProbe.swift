import Catalog
import ClusterClient
import IORuntime
import Synchronization

/// Tells a test about each query that a node answers, and each command that it proposes.
package final class CostProbe: Sendable {
    package enum Work: Sendable {
        case query(AnyQuery)
        case command(tag: UInt16)
    }

    private final class Observer: Sendable {
        let report: @Sendable (Work, Tenant, Int) -> Void

        init(_ report: @escaping @Sendable (Work, Tenant, Int) -> Void) { self.report = report }
    }

    private let observer = AtomicLazyReference<Observer>()

    /// Sets the observer, once. It gets the rows that a query read, or a command read and wrote.
    package func observe(_ report: @escaping @Sendable (Work, Tenant, _ rows: Int) -> Void) {
        _ = self.observer.storeIfNil(Observer(report))
    }

    func answered(_ query: AnyQuery, rows: Int) {
        self.observer.load()?.report(.query(query), TenantContext.current.tenant, rows)
    }

    func proposed(_ commands: [ProposedCommand], for tenant: Tenant, rows: ArraySlice<Int>) {
        guard let observer = self.observer.load() else { return }
        for (command, rows) in zip(commands, rows) {
            observer.report(.command(tag: command.tag), tenant, rows)
        }
    }
}
