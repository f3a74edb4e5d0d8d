import IORuntime
import Primitives
import Telemetry

/// One reader's means to fill a `SliceLoad`: its source, and its tenant's turn for memory.
struct SliceFetch: Sendable {
    /// A backstop. The wait for memory and the fetch have their own deadlines.
    private static let maxWait = Duration.seconds(3_600)

    let location: SliceCursor.Location
    let source: any ChunkSource
    let isCaching: Bool
    let reader: UInt64
    let slices: SliceReader
    let loop: any EventLoop

    var cachedSlice: CachedSlice? {
        self.isCaching ? self.slices.memory.cachedSlice(self.location.key) : nil
    }

    /// Makes sure that a load has started, or returns `false` if it would have to wait for memory.
    func startNow(_ load: SliceLoad) -> Bool {
        if load.hasStarted { return true }
        let size = self.location.bytes(of: load.key.frames).count
        guard let permit = self.slices.budget.takeNow(size) else { return false }
        self.start(load, permit)
        return true
    }

    /// Waits for a load. If it needs memory, each of its readers queues and the first to be served
    /// starts it, so that nobody waits in another tenant's queue.
    func slice(of load: SliceLoad) async throws -> CachedSlice {
        if let outcome = load.outcome { return try outcome.get() }
        let waiter = load.addWaiter()
        load.turn.join(TenantContext.current.tenant)
        var demand: SpawnedTask?
        defer { demand?.cancel() }
        if !load.hasStarted {
            demand = self.loop.spawn(for: .current) {
                let permit = await self.slices.budget.take(
                    self.location.bytes(of: load.key.frames).count, on: self.loop,
                    by: self.slices.deadline)
                if let permit { return self.start(load, permit) }
                // Only this reader fails. Another tenant's reader may still get memory for the
                // load.
                if !load.hasStarted { waiter.send(.failure(OverloadError(.readMemory))) }
            }
        }
        guard let outcome = await waiter.receive(on: self.loop, by: self.loop.now + Self.maxWait)
        else { throw AccessError.unavailable("the read was cancelled") }
        return try outcome.get()
    }

    /// A fetch that must wait has a task of its own, so the reader that began it may leave.
    private func start(_ load: SliceLoad, _ permit: FairBudget.Permit) {
        let range = self.location.bytes(of: load.key.frames)
        // The cache holds only whole slices.
        let isKept = self.isCaching && range == self.location.range
        load.start(permit, by: self.reader) {
            // Another load may have brought the slice while this one waited for memory.
            if isKept, let slice = self.cachedSlice {
                load.finish(.success(slice))
                return nil
            }
            guard let request = self.location.request(load.key.frames) else {
                load.finish(.failure(self.location.invalidSize))
                return nil
            }
            if let slice = self.slices.framesNow(request, from: self.source) {
                if isKept { self.slices.memory.insert(slice, for: self.location.key) }
                load.finish(.success(slice), isImmediate: true)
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

    private func read(_ request: FrameRequest, isKept: Bool) async -> SliceLoad.Outcome {
        var request = request
        request.needsSealed = isKept && self.slices.disk != nil
        do {
            let (frames, tier) = try await self.slices.frames(
                request, from: self.source, on: self.loop)
            guard isKept else {
                return .success(CachedSlice(frames.plain, sealed: nil, from: tier))
            }
            let slice = self.slices.makeSlice(frames, from: tier)
            self.slices.memory.insert(slice, for: self.location.key)
            return .success(slice)
        } catch { return .failure(error) }
    }
}
