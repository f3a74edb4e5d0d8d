import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives

/// Makes a read of somebody else's new content wait for its virus scan.
///
/// `ScanPolicy` lets everybody read a user's upload that has no verdict yet, or a scanner's outage
/// would stop all work. But sync fetches a new file within milliseconds, and would have an infected
/// one before its verdict. Only an edge knows the time and whether clamd works, so it adds this:
///
/// - A read waits if the content is pending, new, and not the reader's own, unless this edge's last
///   probe of clamd has failed.
/// - A lookup waits for two thirds of its time, usually 20 s. If clamd has just passed a probe, it
///   is merely behind, and the content is withheld like a stranger's. Otherwise it is served.
///
/// For example, ben uploads 20,000 files, and their scans take four minutes. ada's sync gets those
/// that are scanned within its wait, is told to try the others later, and never gets the virus.
package struct VerdictWait: Sendable {
    /// How long content counts as new. Nothing is withheld for longer, whatever the backlog.
    private static let maxAge: Duration = .seconds(300)
    /// How long a sender waits for the verdict on their own upload.
    private static let senderTimeout: Duration = .seconds(10)
    private static let polls = Backoff(from: .milliseconds(50), upTo: .seconds(1))

    private let drives: DriveAccess
    private let drive: BucketName
    private let subject: Subject
    private let deadline: Instant

    package init(in drive: BucketName, for subject: Subject, _ drives: DriveAccess, by end: Instant)
    {
        (self.drives, self.drive, self.subject, self.deadline) = (drives, drive, subject, end)
    }

    // MARK: Readers

    /// Looks up an item with its content, which may be withheld.
    package func find(_ path: ItemPath, version: VersionID? = nil) async throws -> FoundItem {
        let query = ItemQuery(
            path, version: version, in: self.drive, for: self.subject, withManifest: true)
        let (found, withheld) = try await self.answer(to: query) {
            self.awaits($0.object, of: $0.item) ? [0] : []
        }
        return withheld.isEmpty ? found : found.awaitingVerdict
    }

    /// Does what `find` does for each of some versions, with one wait for all of them.
    func find(all files: [ContentsQuery.File]) async throws -> [Result<FoundItem, any Error>] {
        let queries = files.map {
            ItemQuery(
                ItemPath(from: $0.number), version: $0.version, in: self.drive, for: self.subject,
                withManifest: true)
        }
        let (results, withheld) = try await self.answer {
            await self.drives.query(all: queries, deadline: self.deadline)
        } awaited: { results in
            var places = Set<Int>()
            for case (let place, .success(let found)) in results.enumerated()
            where self.awaits(found.object, of: found.item) { places.insert(place) }
            return places
        }
        return results.enumerated().map { withheld.contains($0) ? $1.map(\.awaitingVerdict) : $1 }
    }

    /// Returns a page of a folder, in which some content may be withheld.
    func page(_ query: FilesQuery) async throws -> (files: [ListedFile], next: KeySuffix?) {
        let (page, withheld) = try await self.answer(to: query) { page in
            Set(page.items.indices.filter { self.awaits(page.items[$0]) })
        }
        return (page.items.enumerated().map { withheld.contains($0) ? $1.withheld : $1 }, page.next)
    }

    /// Returns the `ContentsPage.files` of some versions, which may be withheld.
    func contents(of files: [ContentsQuery.File]) async throws -> [FoundContent?] {
        let query = ContentsQuery(files, in: self.drive, for: self.subject)
        let (page, withheld) = try await self.answer(to: query) { page in
            let new = page.files.indices.filter { self.awaits(page.files[$0]?.object, of: nil) }
            guard !new.isEmpty else { return [] }
            // Only an item says who has saved its content.
            let queries = new.map {
                ItemQuery(ItemPath(from: files[$0].number), in: self.drive, for: self.subject)
            }
            let items = await self.drives.query(all: queries, deadline: self.deadline)
            var pending = Set(new)
            for case (let place, .success(let found)) in zip(new, items)
            where !self.awaits(page.files[place]?.object, of: found.item) { pending.remove(place) }
            return pending
        }
        return page.files.enumerated().map { withheld.contains($0) ? $1?.awaitingVerdict : $1 }
    }

    private func awaits(_ file: ListedFile) -> Bool { self.awaits(file.object, of: file.item) }

    /// Returns whether a read must wait.
    ///
    /// - Parameter item: The file, if it is known. It names only its current version's author.
    private func awaits(_ object: FoundObject?, of item: Item?) -> Bool {
        guard let object, object.scan == ScanStatus(.pending, mayRead: true) else { return false }
        // A link's visitors act in the name of its creator.
        let isOwn =
            self.subject.link == nil && item?.author == self.subject.user
            && item?.file?.head.manifest == object.head.manifest
        let age = self.drives.clusterTime - object.head.modified
        return !isOwn && abs(age / Self.maxAge) < 1 && self.drives.scanner.mayAnswer()
    }

    /// Repeats a query while some of its content is awaited.
    ///
    /// - Parameter awaited: Returns the places of that content in an answer.
    /// - Returns: The last answer, and the places of the content that must be withheld.
    private func answer<Q: Query>(
        to query: Q, awaited: (Q.Answer) async -> Set<Int>
    ) async throws -> (Q.Answer, withheld: Set<Int>) {
        try await self.answer(
            { try await self.drives.query(query, deadline: self.deadline) }, awaited: awaited)
    }

    private func answer<Answer>(
        _ lookUp: () async throws -> Answer, awaited: (Answer) async -> Set<Int>
    ) async throws -> (Answer, withheld: Set<Int>) {
        let environment = self.drives.environment
        let end = environment.now + (self.deadline - environment.now) * 2 / 3
        var polls = Self.polls
        while true {
            let answer = try await lookUp()
            let places = await awaited(answer)
            if places.isEmpty { return (answer, []) }
            guard environment.now < end else {
                return (answer, self.drives.scanner.works(at: environment.now) ? places : [])
            }
            try await environment.loopRoles.background.sleep(for: polls.next())
        }
    }

    // MARK: Senders

    /// Waits briefly for the verdicts on files that a visitor has just stored. It never fails,
    /// since the visitor would send them again.
    ///
    /// - Returns: For each file, the verdict that keeps its recipient from reading it, if any.
    package func blockingVerdicts(onSent files: [Item]) async -> [ScanVerdict?] {
        let environment = self.drives.environment
        let end = environment.now + Self.senderTimeout
        var verdicts = [ScanVerdict?](repeating: nil, count: files.count)
        guard self.drives.objects.metadata.cluster.isSupportedByAllNodes(.release04) else {
            return verdicts
        }
        var open = files.indices.compactMap { place in
            files[place].file.map { (place, VerdictQuery(on: $0.head.manifest, in: self.drive)) }
        }
        var polls = Self.polls
        while true {
            let results = await self.drives.query(all: open.map { $0.1 }, deadline: self.deadline)
            for case ((let place, _), .success(let status)) in zip(open, results) {
                verdicts[place] = status.blockingVerdict
            }
            open.removeAll { verdicts[$0.0] != .pending }
            guard !open.isEmpty, environment.now < end, self.drives.scanner.mayAnswer() else {
                return verdicts
            }
            do { try await environment.loopRoles.background.sleep(for: polls.next()) } catch {
                return verdicts
            }
        }
    }
}

extension ListedFile {
    fileprivate var withheld: ListedFile {
        ListedFile(item: self.item, object: self.object?.awaitingVerdict)
    }
}
