import Catalog
import Primitives

/// The limits of the queries that almost every request makes.
///
/// Encoding and decoding such a query takes a quarter of the time of answering it. Most of their
/// values can't be created beyond their limits, so the others are compared here. Within all limits,
/// the largest has less than 100 KB, and fits into a call. `QueryLimitTests` compares these
/// verdicts with the decoder's, and fails if one of the types gains a field.
extension QueryRequest {
    /// Whether another node would accept the query.
    package var isWithinLimits: Bool {
        let (query, tag) = (self.query.query, self.query.rules.tag)
        if tag == ItemQuery.rules.tag, let query = query as? ItemQuery {
            return query.path.isWithinLimits && query.subject.isWithinLimits
        }
        if tag == ItemWatchQuery.rules.tag, let query = query as? ItemWatchQuery {
            return query.subject.isWithinLimits
        }
        return self.isDecodable
    }
}

extension ItemPath {
    /// Only the root has an empty name, which doesn't decode.
    fileprivate var isWithinLimits: Bool {
        self.names.count <= CatalogLimits.itemDepth && !self.names.contains { $0.utf8.isEmpty }
    }
}

extension Subject {
    fileprivate var isWithinLimits: Bool {
        self.teams.count <= CatalogLimits.teamsPerUser
            && self.lockTokens.count <= CatalogLimits.lockTokensPerRequest
            && self.origin?.address.utf8.count ?? 0 <= CatalogLimits.addressBytes
            && self.origin?.label.utf8.count ?? 0 <= CatalogLimits.userLabelBytes
    }
}
