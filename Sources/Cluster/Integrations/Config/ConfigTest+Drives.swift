import Catalog
import ClusterClient
import IORuntime
import MetaNode
import Primitives

extension ConfigTest {
    private static let maxPages = 50
    private static let maxListedWebhooks = 10

    static func links(_ test: ConfigTest) async throws -> [ConfigFinding] {
        let cluster = test.meta.cluster
        let rules = try await cluster.driveRules(deadline: test.deadline).links
        var (total, shortened, blocked) = (0, 0, [String: Int]())
        var after: KeySuffix?
        for _ in 0..<Self.maxPages {
            let page = try await cluster.index(deadline: test.deadline).shareLinks(
                ClusterShareLinksQuery(by: nil, after: after, limit: CatalogLimits.listPage))
            let now = cluster.clock.time
            for link in page.map(\.link) where link.expires.map({ $0 > now }) ?? true {
                total += 1
                if let error = rules.violation(by: link, at: now) {
                    blocked[error.reason, default: 0] += 1
                } else if rules.limiting(link).expires != link.expires {
                    shortened += 1
                }
            }
            after = page.next
            if after == nil { break }
        }
        let links = (after == nil ? "" : "the first ") + "\(total) existing link"
        return [
            .ok(
                "The rules block \(blocked.values.reduce(0, +)) of \(links)\(total == 1 ? "" : "s")"
            )
        ]
            + blocked.sorted { $0.key < $1.key }.map { .ok("\($0.value) because \($0.key)") }
            + (shortened == 0
                ? [] : [.ok("\(shortened) will expire earlier than their creators chose")])
    }

    static func webhooks(_ test: ConfigTest) async throws -> [ConfigFinding] {
        var (total, failing) = (0, [Webhook]())
        var after: WebhookID?
        for _ in 0..<Self.maxPages {
            let page = try await ClusterReport(test.meta.cluster, deadline: test.deadline)
                .webhooks(after: after, limit: CatalogLimits.listPage)
            total += page.count
            failing += page.items.filter { $0.disabled != nil || $0.failures > 0 }
            after = page.next
            if after == nil { break }
        }
        let checked = after == nil ? "\(total)" : "the first \(total)"
        guard !failing.isEmpty else {
            return [.ok("No webhook is failing, of \(checked)\(after == nil ? " in all" : "")")]
        }
        return [.problem("Failing or disabled: \(failing.count) of \(checked) webhooks")]
            + failing.prefix(Self.maxListedWebhooks).map { webhook in
                let last = webhook.deliveries.first { !$0.succeeded }
                let reason = last?.problem ?? last?.status.map { "status \($0)" } ?? "disabled"
                return .problem(
                    "\(webhook.id) of \(webhook.creator), to \(webhook.host): \(reason)")
            }
    }

    static func retention(_ test: ConfigTest) async throws -> [ConfigFinding] {
        let cluster = test.meta.cluster
        let days = try await cluster.driveRules(deadline: test.deadline).retentionDays
        for group in cluster.dataGroups {
            let applied = try await cluster.query(
                RetentionQuery(), in: group, freshness: .linearizable, deadline: test.deadline)
            guard applied.found?.days != days else { continue }
            return [.problem("Group \(group) still has another setting. Test again in a moment")]
        }
        return [
            .ok(
                "All drives keep what is deleted from now on for \(days) day\(days == 1 ? "" : "s")"
            )
        ]
    }
}
