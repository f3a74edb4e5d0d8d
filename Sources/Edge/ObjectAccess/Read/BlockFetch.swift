import IORuntime
import Primitives
import Telemetry

/// One reader's means to fill a `BlockLoad`: its source, and its tenant's turn for memory.
struct BlockFetch: Sendable {
    /// A backstop. The wait for memory and the fetch have their own deadlines.
    private static let maxWait = Duration.seconds(3_600)

    let location: BlockCursor.Location
    let source: any ChunkSource
    let isCaching: Bool
    let reader: UInt64
    let blocks: BlockReader
    let loop: any EventLoop

    var cachedBlock: CachedBlock? {
        self.isCaching ? self.blocks.memory.cachedBlock(self.location.key) : nil
    }

    /// Makes sure that a load has started, or returns `false` if it would have to wait for memory.
    func startNow(_ load: BlockLoad) -> Bool {
        if load.hasStarted { return true }
        let size = self.location.bytes(of: load.key.frames).count
        guard let ticket = self.blocks.budget.takeNow(size) else { return false }
        self.start(load, ticket)
        return true
    }

    /// Waits for a load. If it needs memory, each of its readers queues and the first to be served
    /// starts it, so that nobody waits in another tenant's queue.
    func block(of load: BlockLoad) async throws -> CachedBlock {
        if let outcome = load.outcome { return try outcome.get() }
        let waiter = load.addWaiter()
        load.turn.join(TenantContext.current.tenant)
        var demand: SpawnedTask?
        defer { demand?.cancel() }
        if !load.hasStarted {
            demand = self.loop.spawn(for: .current) {
                let ticket = await self.blocks.budget.take(
                    self.location.bytes(of: load.key.frames).count, on: self.loop,
                    by: self.blocks.deadline)
                if let ticket { return self.start(load, ticket) }
                if !load.hasStarted { waiter.send(.failure(OverloadError(.readMemory))) }
            }
        }
        guard let outcome = await waiter.receive(on: self.loop, by: self.loop.now + Self.maxWait)
        else { throw AccessError.unavailable("the read was cancelled") }
        return try outcome.get()
    }

    /// A fetch that must wait has a task of its own, so the reader that began it may leave.
    private func start(_ load: BlockLoad, _ ticket: FairBudget.Ticket) {
        let range = self.location.bytes(of: load.key.frames)
        let isKept = self.isCaching && range == self.location.range
        load.start(ticket, by: self.reader) {
            if isKept, let block = self.cachedBlock {
                load.finish(.success(block))
                return nil
            }
            guard let request = self.location.request(load.key.frames) else {
                load.finish(.failure(self.location.invalidSize))
                return nil
            }
            if let block = self.blocks.framesNow(request, from: self.source) {
                if isKept { self.blocks.memory.insert(block, for: self.location.key) }
                load.finish(.success(block), isImmediate: true)
                return nil
            }
            return self.loop.spawn(for: .current.detached, isShared: true) {
                [weak load, turn = load.turn] in
                let outcome = await SharedTurn.$current.withValue(turn) {
                    await self.read(request, isKept: isKept)
                }
                load?.finish(outcome)
            }
        }
    }

    private func read(_ request: FrameRequest, isKept: Bool) async -> BlockLoad.Outcome {
        var request = request
        request.needsSealed = isKept && self.blocks.disk != nil
        do {
            let (frames, tier) = try await self.blocks.frames(
                request, from: self.source, on: self.loop)
            guard isKept else {
                return .success(CachedBlock(frames.plain, sealed: nil, from: tier))
            }
            let block = self.blocks.makeBlock(frames, from: tier)
            self.blocks.memory.insert(block, for: self.location.key)
            return .success(block)
        } catch { return .failure(error) }
    }
}
