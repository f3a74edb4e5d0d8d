import Cryptography
import FileClient
import SimulatedAPI
import TestSupport
import Testing

/// A client's copy of a remote folder, which it keeps up to date as the sync agent does.
struct RemoteTree {
    private struct Unexpected: Error { let pass: ChangePass }

    let folder: RemoteFolder
    private(set) var items: [UInt64: RemoteItem]
    private(set) var state: FolderState

    /// Lists a folder, and calls `afterPage` with each page.
    init(_ folder: RemoteFolder, afterPage: ([RemoteItem]) async throws -> Void = { _ in })
        async throws
    {
        var items: [UInt64: RemoteItem] = [:]
        self.state = try await folder.items(below: folder.number) { page in
            for item in page {
                expectTrue(item.place.parent == folder.number || items[item.place.parent] != nil)
                items[item.number] = item
            }
            do { try await afterPage(page) } catch { Issue.record(error) }
        }
        self.folder = folder
        self.items = items
    }

    /// Applies one pass of the change feed, and returns its events.
    @discardableResult
    mutating func update(from snapshot: PassSnapshot? = nil) async throws -> [RemoteEvent] {
        let known = self.items
        var folder = self.folder
        folder.snapshot = snapshot
        let pass = try await folder.changes(since: self.state.cursor) { known[$0] != nil }
        guard case .changes(let events, let state) = pass else { throw Unexpected(pass: pass) }
        self.state = state
        for event in events {
            switch event {
            case .changed(let item):
                let parent = item.place.parent
                expectTrue(parent == self.folder.number || self.items[parent] != nil)
                self.items[item.number] = item
            case .left(let number): self.remove(number)
            }
        }
        return events
    }

    private mutating func remove(_ number: UInt64) {
        self.items[number] = nil
        for child in self.sorted where child.place.parent == number { self.remove(child.number) }
    }

    var sorted: [RemoteItem] { self.items.values.sorted { $0.number < $1.number } }
    var names: [String] { self.items.values.map(\.place.name).sorted() }

    /// Returns the items below a folder, by number.
    func items(below folder: UInt64) -> [RemoteItem] {
        self.sorted.filter { item in
            sequence(first: item.place.parent) { self.items[$0]?.place.parent }.contains(folder)
        }
    }

    var digest: TreeDigest {
        self.sorted.reduce(into: TreeDigest()) {
            $0.add(
                number: $1.number, parent: $1.place.parent, name: $1.place.name,
                version: $1.file?.version)
        }
    }
}

extension RemoteFolder {
    /// Returns this folder with another page size.
    func paged(by count: Int) -> RemoteFolder {
        var folder = self
        folder.pageItems = count
        return folder
    }
}
