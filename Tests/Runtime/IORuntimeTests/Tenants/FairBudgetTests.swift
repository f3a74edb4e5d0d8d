import IORuntime
import Primitives
import SimulatedRuntime
import Synchronization
import TestSupport
import Testing

struct FairBudgetTests {
    @Test(arguments: 1...8 as ClosedRange<UInt64>)
    func `the limit is never exceeded and every waiter is served`(seed: UInt64) {
        let simulator = Simulator(seed: seed)
        let budget = FairBudget(capacity: 100)
        let peak = Mutex((held: 0, served: 0))
        for number in 0..<40 {
            let bytes = 1 + (number * 37 + Int(seed)) % 100
            simulator.spawn("\(number)") {
                let loop = simulator.loop
                do { try await loop.sleep(for: .milliseconds(number)) } catch {}
                let permit = await budget.take(bytes, on: loop, by: loop.now + .seconds(60))
                peak.withLock {
                    $0.held = max($0.held, budget.held)
                    $0.served += permit == nil ? 0 : 1
                }
                do { try await loop.sleep(for: .milliseconds(50)) } catch {}
                if let permit { budget.release(permit) }
            }
        }
        expectEqual(simulator.run().ending, .finished)
        peak.withLock {
            #expect($0.held <= 100 && $0.held > 50)
            expectEqual($0.served, 40)
        }
        expectEqual(budget.held, 0, "everything was released")
    }

    @Test func `a small request does not overtake a large one that is waiting`() {
        let simulator = Simulator(seed: 1)
        let budget = FairBudget(capacity: 100)
        let served = Mutex<[Int]>([])
        simulator.spawn("scenario") {
            let loop = simulator.loop
            let deadline = loop.now + .seconds(60)
            guard let first = await budget.take(90, on: loop, by: deadline) else { return }
            for bytes in [60, 10] {
                simulator.spawn("\(bytes)") {
                    let permit = await budget.take(bytes, on: loop, by: deadline)
                    served.withLock { $0.append(permit == nil ? 0 : bytes) }
                }
                do { try await loop.sleep(for: .seconds(1)) } catch {}
            }
            expectEqual(served.withLock { $0 }, [])
            #expect(budget.hasWaiters)
            #expect(!budget.extend(first, by: 1), "growing does not jump the queue")
            budget.release(first)
            do { try await loop.sleep(for: .seconds(1)) } catch {}
            expectEqual(served.withLock { $0.sorted() }, [10, 60])
            #expect(budget.held == 70 && !budget.hasWaiters)
        }
        expectEqual(simulator.run().ending, .finished)
    }

    @Test func `a wait ends at its deadline or on cancellation, and holds nothing`() {
        let simulator = Simulator(seed: 1)
        let budget = FairBudget(capacity: 100)
        simulator.spawn("scenario") {
            let loop = simulator.loop
            let begun = loop.now
            guard let first = await budget.take(60, on: loop, by: begun) else {
                Issue.record("free memory is granted despite the deadline")
                return
            }
            #expect(budget.extend(first, by: 40))
            await expectNil(budget.take(1, on: loop, by: begun + .seconds(5)))
            expectEqual(loop.now - begun, .seconds(5))
            let cancelled = loop.spawn {
                await expectNil(budget.take(1, on: loop, by: begun + .seconds(60)))
            }
            do { try await loop.sleep(for: .seconds(1)) } catch {}
            cancelled.cancel()
            await cancelled.finished()
            #expect(loop.now - begun < .seconds(7))
            #expect(!budget.hasWaiters && budget.held == 100)
            budget.release(first)
            expectEqual(budget.held, 0)
        }
        expectEqual(simulator.run().ending, .finished)
    }
}
