import APITesting
import Formats
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation

/// A folder in which several clients work at once. It records their history, and remembers what
/// they have seen, from which they choose their next requests.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
final class SharedFolder: @unchecked Sendable {
    /// What a client may do.
    enum Move: CaseIterable {
        case createFolder, write, edit, upload, move, replace, copy, delete, restore, purge
        case restoreVersion, lock, unlock, read, list, listTrash, listLocks
    }

    /// A lock whose token is known.
    struct Lock {
        let number: Int
        let file: TreeItem
        let token: String
        let user: APIClient
    }

    /// Unknown outcomes multiply the orders to search, so clients then continue in a new folder.
    private static let maxUnknown = 3
    private static let maxOperations = 80

    let id: String
    /// The drive's name and the folder's.
    let path: String
    let clients: FileClients
    private(set) var history: FolderHistory
    /// The latest listing, which is often out of date.
    private(set) var listing: [TreeItem] = []
    /// The IDs of items that have been deleted, and perhaps restored.
    var deleted: [String] = []
    var locks: [Lock] = []
    private(set) var eventCount = 0
    private var unknownCount = 0

    init(id: String, path: String, _ clients: FileClients) {
        self.id = id
        self.path = path
        self.clients = clients
        self.history = FolderHistory(rootID: id)
    }

    var isRetired: Bool {
        self.unknownCount >= Self.maxUnknown || self.history.operations.count >= Self.maxOperations
    }

    /// Sends a request and records it. Returns the response if it is a success.
    @discardableResult
    func perform(
        _ request: FileRequest, as user: APIClient, through machine: SimulatedNode? = nil
    ) async -> APIResponse? {
        let (number, machine) = (self.history.operations.count, machine ?? self.clients.edge())
        self.eventCount += 1
        // WebDAV looks an item up, and changes it on the condition that it is still the same.
        let racesSince = request.racesSince ?? (request.isWebDAV ? self.eventCount : nil)
        self.history.operations.append(
            .init(action: request.action, call: self.eventCount, racesSince: racesSince))
        let name = "\(self.path) #\(number)"
        let line = "\(request.method) \(request.target)"
        self.clients.note("\(name) \(user.name) at \(machine.name): \(line): \(request.action)")
        let model = self.clients.checker.model
        if let content = request.action.newContent {
            model.put(content, in: self.clients.owner.name, folder: self.path) { _ in true }
        }
        if case .purge = request.action { model.purge(in: self.path) }
        let response = await request.send(as: user, through: machine)
        self.eventCount += 1
        var outcome = request.outcome(of: response, root: self.path)
        if outcome == nil {
            self.clients.fail(
                "\(name): \(line): \(response?.statusCode ?? 0) \(response?.text ?? "")")
        }
        if response?.statusCode == 412, self.history.mayHaveRaced(number) { outcome = .failed }
        if response?.document?["type"]?.text?.hasByteSuffix("/no-such-upload") == true,
            let expiry = request.uploadExpiry, self.clients.clocks.contains(where: { $0 >= expiry })
        {
            outcome = .failed
        }
        self.history.operations[number].outcome = outcome ?? .failed
        if outcome == .unknown {
            self.unknownCount += 1
        } else {
            self.history.operations[number].end = self.eventCount
        }
        self.clients.note("\(name) \(response?.statusCode ?? 0): \(outcome ?? .failed)")
        guard let response, response.isSuccess else { return nil }
        if request.action == .listTree { self.listing = TreeItem.tree(response.document) ?? [] }
        return response
    }

    /// Reads everything that the model knows. Returns `false` if a request failed.
    func readAll(through machine: SimulatedNode) async -> Bool {
        func read(_ request: FileRequest) async -> Bool {
            await self.perform(request, as: self.clients.owner, through: machine) != nil
        }
        for request in [self.treeRequest, self.trashRequest, self.locksRequest] {
            guard await read(request) else { return false }
        }
        for file in self.listing where !file.isFolder {
            let place = FileAction.Place(start: file.id)
            guard await read(FileRequest(.read(place), "GET", "/v1/content/\(place)")),
                await read(self.versionsRequest(file))
            else { return false }
        }
        return true
    }

    /// Checks the history, and returns the number of operations with a known result.
    ///
    /// - Parameter locksMayExpire: Whether a clock has been far enough ahead to end a lock.
    func check(locksMayExpire: Bool, timeMayGoBack: Bool) -> Int {
        var history = self.history
        history.timeMayGoBack = timeMayGoBack
        for (number, operation) in history.operations.enumerated() where locksMayExpire {
            guard operation.action.createsLock else { continue }
            history.operations.append(.init(action: .expire(lock: number), call: operation.call))
        }
        if let violation = history.violation() { self.clients.fail("\(self.path): \(violation)") }
        return history.operations.count { ![.failed, .unknown].contains($0.outcome) }
    }

    var treeRequest: FileRequest { FileRequest(.listTree, "GET", "/v1/tree/\(self.id)") }

    var trashRequest: FileRequest {
        FileRequest(.listTrash, "GET", "/v1/trash?drive=\(self.clients.owner.name)&limit=1000")
    }

    var locksRequest: FileRequest { FileRequest(.listLocks, "GET", "/v1/files/\(self.id)/locks") }

    func versionsRequest(_ file: TreeItem) -> FileRequest {
        FileRequest(.listVersions(.init(start: file.id)), "GET", "/v1/files/\(file.id)/versions")
    }
}
