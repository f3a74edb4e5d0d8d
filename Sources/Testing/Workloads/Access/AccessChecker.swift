import APITesting
import HTTPSyntax
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation

/// Sends requests, and compares each response with the `PermissionModel`.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
final class AccessChecker: @unchecked Sendable {
    struct Request {
        let client: APIClient
        let method: String
        let target: String
        var body = ""
        /// Its preconditions.
        var headers: APIClient.HeaderList = []
        /// The user who must not learn the names of hidden items from the response.
        var reader: PermissionModel.User?
        /// Whether an edge may answer from a lease.
        var isSigned = false
        /// Whether the request must succeed.
        let isAllowed: (PermissionModel) -> Certainty
    }

    /// P2's bounds: how stale an edge's cached accounts and leases, and a cache node's, may be.
    static let edgeStaleness: Duration = .seconds(1)
    private static let cacheNodeStaleness: Duration = .seconds(5) + edgeStaleness
    /// A request that is faster than this hasn't repeated its command.
    private static let singleAttemptTime: Duration = .milliseconds(500)
    private static let refusals = [401, 403, 404, 409, 410]

    let cluster: SimulatedCluster
    let owner: String
    var items: [PermissionModel.Item] = []
    private(set) var violations: [String] = []
    /// The number of responses for which the model allowed only one outcome.
    private(set) var decidedCount = 0

    init(_ cluster: SimulatedCluster, owner: String) {
        self.cluster = cluster
        self.owner = owner
    }

    var now: Instant { self.cluster.simulator.now }

    /// Sends a request that changes nothing. Returns the response if it succeeded.
    ///
    /// - Parameter isRight: Whether the body of a successful response is possible.
    @discardableResult
    func read(
        _ request: Request, through machine: SimulatedNode,
        isRight: (APIResponse, PermissionModel) -> Bool = { _, _ in true }
    ) async -> APIResponse? {
        let began = self.now
        var model = self.model(for: request, through: machine)
        guard let response = await self.send(request, through: machine) else { return nil }
        // `Age` states the actual staleness, rounded down. It is far below a cache node's bound
        // unless the node is cut off.
        if let age = response.headers.text("age").flatMap({ Int($0) }) {
            let confirmed = began - (.seconds(age + 1) + Self.edgeStaleness)
            model = PermissionModel(
                owner: self.owner, since: max(model.since, confirmed),
                accountsSince: model.accountsSince)
        }
        self.check(response, to: request, model, machine)
        guard response.isSuccess else { return nil }
        if !isRight(response, model) { self.fail("wrong content", response, request, machine) }
        return response
    }

    /// Sends a request that sets a register. Returns the response if it succeeded.
    @discardableResult
    func write<Value>(
        _ value: Value, to register: Register<Value>, _ request: Request,
        through machine: SimulatedNode
    ) async -> APIResponse? {
        let (index, began) = (register.writes.count, self.now)
        let model = self.model(for: request, through: machine)
        register.writes.append(Register.Write(value: value, began: began))
        guard let response = await self.send(request, through: machine) else { return nil }
        // A write must not justify itself.
        register.writes[index].isRefused = true
        self.check(response, to: request, model, machine)
        if response.isSuccess {
            register.writes[index] = Register.Write(
                value: value, began: began, acknowledged: self.now)
        } else if request.isAllowed(model) != .never, self.now - began > Self.singleAttemptTime {
            // Access may have ended between two attempts, of which the first took effect.
            register.writes[index].isRefused = false
        }
        return response.isSuccess ? response : nil
    }

    private func model(for request: Request, through machine: SimulatedNode) -> PermissionModel {
        let isCache = self.cluster.caches.contains { $0.machine === machine }
        let oldest = self.now - (isCache ? Self.cacheNodeStaleness : Self.edgeStaleness)
        return PermissionModel(
            owner: self.owner, since: isCache || request.isSigned ? oldest : self.now,
            accountsSince: oldest)
    }

    /// Returns `nil` if the outcome is unknown.
    private func send(_ request: Request, through machine: SimulatedNode) async -> APIResponse? {
        let response = await request.client.send(
            request.method, request.target,
            headers: request.method == "PROPFIND" ? [("Depth", "1")] : request.headers,
            body: Array(request.body.utf8), through: machine)
        self.cluster.clientMachine.environment.log(
            "access: \(Self.describe(request, machine)): \(response?.statusCode ?? 0)")
        // A cache node redirects a client that has presented many revoked links.
        let isCache = self.cluster.caches.contains { $0.machine === machine }
        if isCache, response?.statusCode == 307 { return nil }
        return response.flatMap { $0.statusCode < 500 && $0.statusCode != 429 ? $0 : nil }
    }

    private func check(
        _ response: APIResponse, to request: Request, _ model: PermissionModel,
        _ machine: SimulatedNode
    ) {
        let isAllowed = request.isAllowed(model)
        let refusals = Self.refusals + (request.headers.isEmpty ? [] : [412])
        if isAllowed != .maybe { self.decidedCount += 1 }
        if response.isSuccess {
            if isAllowed == .never { self.fail("P6: no permission", response, request, machine) }
        } else if isAllowed == .always || !refusals.contains(response.statusCode) {
            self.fail("wrongly refused", response, request, machine)
        }
        guard let reader = request.reader else { return }
        for item in self.items
        where item.parent != nil && model.reveals(item, to: reader) == .never
            && !(request.method == "PROPFIND" && model.isShared(item, with: reader) != .never)
            && response.body.firstRange(of: item.name.utf8) != nil
        {
            self.fail("P6: \(item.name) is hidden", response, request, machine)
        }
    }

    private func fail(
        _ reason: String, _ response: APIResponse, _ request: Request, _ machine: SimulatedNode
    ) {
        self.violations.append(
            "\(reason): \(Self.describe(request, machine)) got \(response.statusCode) at "
                + "\(self.now): "
                + response.text.prefix(200))
    }

    private static func describe(_ request: Request, _ machine: SimulatedNode) -> String {
        let name = request.client.token.isEmpty ? "anonymous" : request.client.name
        return "\(name) \(request.method) \(request.target.prefix(80)) \(request.body)"
            + " through \(machine.name)"
    }
}
