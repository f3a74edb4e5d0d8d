import APIDocuments
import APITesting
import Catalog
import Formats
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation

/// The reads of the workload. Permissions change while they run, so the model answers with a
/// `Certainty`: what held `.always`, `.never` or `.maybe` in the time that the response may
/// reflect.
///
/// Each read has two closures. The one for the request says whether it is allowed: with `.always`
/// it must not be refused, with `.never` it must not succeed, and `.maybe` accepts both. The one
/// for `checker.read` says whether a successful response's body is possible.
extension AccessWorkload {
    /// Reads as a guest, through one of the endpoints that show names or content.
    func read(through machine: SimulatedNode) async {
        let (guest, folder) = (self.pickGuest(), self.pick(self.folders))
        let listings = [
            ("GET", "/v1/files/\(folder.id)/children"), ("GET", "/v1/tree/\(folder.id)"),
            ("GET", "/v1/archive/\(folder.id)"), ("PROPFIND", "/dav/\(folder.id)/"),
            ("GET", "/v1/search?q=secret&folder=\(folder.id)"),
        ]
        if self.random.chance(0.4) {
            await self.describe(self.pick(self.checker.items), as: guest, through: machine)
        } else if self.random.chance(0.3) {
            let top = self.random.chance(0.5) ? folder : nil
            await self.searchContents(below: top, as: guest, through: machine)
        } else {
            let (method, target) = self.pick(listings)
            let request = self.request(guest, method, target) { model in
                // An uploader can't read a folder, but may open it over WebDAV, where it looks
                // empty. `& .maybe` permits that without requiring it.
                let isShared =
                    method == "PROPFIND" ? model.isShared(folder, with: guest.user) : .never
                return model.reveals(folder, to: guest.user) | (isShared & .maybe)
            }
            await self.checker.read(request, through: machine) { response, model in
                guard target.hasBytePrefix("/v1/search") else { return true }
                guard let json = response.document, let page = SearchDocument(json: json) else {
                    return false
                }
                return Self.accounts(page, for: self.checker.items, below: folder, model)
            }
        }
    }

    /// Returns whether a page has all `items` below a folder, or says that it is incomplete.
    /// Without a folder nothing is certain, because shares are delivered in the background.
    private static func accounts(
        _ page: SearchDocument, for items: [Item], below folder: Item?, _ model: PermissionModel
    ) -> Bool {
        guard let folder, page.unavailable.isEmpty, page.nextCursor == nil,
            page.content?.searched != false, page.content?.limited != true
        else { return true }
        // Only items that were there all the time must appear. Those whose text isn't indexed yet
        // may be missing, if the page counts them.
        let due = items.filter { model.isPresent($0) & model.isBelow($0, folder) == .always }
        let missing = Set(due.map(\.id)).subtracting(page.files.map(\.id))
        return missing.count <= page.content?.unindexed ?? 0
    }

    /// Searches in contents. Results, snippets and counts may cover only what the user may read.
    func searchContents(
        below folder: Item?, as session: Session, through machine: SimulatedNode
    ) async {
        let scope = folder.map { "&folder=\($0.id)" } ?? ""
        let target = "/v1/search?q=\(Self.word)&content=true\(scope)"
        let request = self.request(session, "GET", target) { model in
            guard let folder else { return .always }
            return model.reveals(folder, to: session.user)
        }
        await self.checker.read(request, through: machine) { response, model in
            // Even the count of unindexed files must not reveal one that the user can't read.
            let readable = self.files.filter {
                model.allows(session.user, .viewer, on: $0) != .never
            }
            guard let json = response.document, let page = SearchDocument(json: json),
                page.files.count + (page.content?.unindexed ?? 0) <= readable.count,
                Self.accounts(page, for: self.files, below: folder, model)
            else { return false }
            self.cluster.clientMachine.environment.log("access: \(page.files.count) snippets")
            return page.files.allSatisfy { result in
                guard let content = readable.first(where: { $0.id == result.id })?.content,
                    let snippet = result.snippet
                else { return false }
                return content.equals(snippet.map(\.text).joined(), since: model.since) != .never
            }
        }
    }

    /// Repeats one download at one node, so that its caches are warm when access ends.
    func poll(through edge: SimulatedNode, until end: Instant) async throws {
        let (guest, file) = (self.pickGuest(), self.pick(self.files))
        let link = self.random.chance(0.7) ? self.random.pick(Array(self.links.suffix(4))) : nil
        let cache = self.random.chance(0.6) ? self.random.pick(self.cluster.caches) : nil
        var failuresLeft = 3
        for _ in 0..<30 where self.checker.now < end && failuresLeft > 0 {
            let isServed =
                if let link { await self.follow(link, through: cache?.machine ?? edge) } else {
                    await self.download(file, as: guest, through: edge)
                }
            if !isServed { failuresLeft -= 1 }
            try await self.pause(self.random.duration(in: .zero...(.milliseconds(800))))
        }
    }

    /// Reads an item's metadata, which states the user's role.
    func describe(_ item: Item, as session: Session, through machine: SimulatedNode) async {
        let request = self.request(session, "GET", "/v1/files/\(item.id)") {
            $0.reveals(item, to: session.user)
        }
        await self.checker.read(request, through: machine) { response, model in
            guard
                let role = DriveRole.allCases.first(where: {
                    "\($0)" == response.document?["role"]?.text
                })
            else { return false }
            // If the response says viewer, the user must possibly have had that role and each lower
            // one (not `.never`), and possibly lacked each higher one (not `.always`).
            return DriveRole.allCases.allSatisfy {
                model.has(session.user, $0, on: item) != Certainty($0 > role)
            }
        }
    }

    /// Downloads a file with a session, and returns whether it was served.
    func download(_ file: Item, as session: Session, through machine: SimulatedNode) async -> Bool {
        let request = self.request(session, "GET", "/v1/content/\(file.id)") {
            $0.allows(session.user, .viewer, on: file)
        }
        return await self.checker.read(request, through: machine) { response, model in
            file.content?.equals(response.text, since: model.since) != .never
        } != nil
    }

    /// Downloads through a share link or signed URL, and returns whether it was served. Either
    /// works only while its creator has access. A signed URL also ends with the creator's session.
    @discardableResult
    func follow(_ link: CreatedLink, through machine: SimulatedNode) async -> Bool {
        let (file, user) = (link.file, link.creator.user)
        let request = Request(
            client: self.admin.client.anonymous, method: "GET", target: link.target,
            isSigned: link.signed != nil
        ) { model in
            guard let signed = link.signed else {
                return model.isEnabled(user) & model.allows(user, .manager, on: file)
                    & link.isRevoked.equals(false, since: model.since)
            }
            // A version that has been replaced is hidden from a user with a newer grant.
            let isCurrent = file.content?.candidates(since: signed.at).count == 1
            return model.isValid(link.creator) & model.allows(user, .viewer, on: file)
                & (isCurrent ? .always : .maybe)
        }
        return await self.checker.read(request, through: machine) { response, model in
            link.signed?.content.contains(response.text)
                ?? (file.content?.equals(response.text, since: model.since) != .never)
        } != nil
    }
}
