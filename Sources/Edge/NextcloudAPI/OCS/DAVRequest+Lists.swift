import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import Primitives
import WebDAV

extension DAVRequest {
    /// Says that a list has another page: the same URL, with a new value for one parameter.
    func linkNextPage(with name: String, _ value: String) {
        let query = self.head.query.map { String(repairing: $0) } ?? ""
        var parameters = query.splitBytes(separator: "&").map { String($0) }
        parameters.removeAll { $0.hasBytePrefix("\(name)=") }
        parameters.append("\(name)=\(value)")
        let url = self.exchange.url(of: String(repairing: self.head.path))
        let next = parameters.joined(separator: "&")
        self.exchange.extendHeaders { $0.addChecked("Link", "<\(url)?\(next)>; rel=\"next\"") }
    }

    /// Looks up the display names of users and teams concurrently.
    func displayNames(of names: [UserName]) async -> [UserName: String] {
        let (directory, names) = (self.directory, Set(names).sorted())
        let texts = await names.concurrentMap(limit: DriveAccess.maxCalls) {
            await directory.displayName(of: $0)
        }
        return Dictionary(uniqueKeysWithValues: zip(names, texts))
    }
}

extension RequestParameters {
    /// The size of a page of shares.
    var shareLimit: Int {
        min(max(Int(self["limit"] ?? "") ?? .max, 1), CatalogLimits.listPage)
    }

    /// Returns the parameter `cursor`, or `nil` for the first page.
    func cursor<Cursor>(parsedBy parse: (String) -> Cursor?) throws -> Cursor? {
        guard let text = self["cursor"] else { return nil }
        guard let cursor = parse(text) else { throw DAVProblem.malformed("Invalid cursor") }
        return cursor
    }
}
