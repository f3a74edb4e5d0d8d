import IORuntime
import OrderedStorage
import SimulatedRuntime
import StoreContract
import Synchronization
import TestSupport
import Testing

struct SimulatedStoreContractTests {
    @Test(.ci, arguments: OrderedStoreContract.Promise.allCases, [UInt64(1), 2, 3])
    func `the simulated store satisfies the contract`(
        _ promise: OrderedStoreContract.Promise, seed: UInt64
    ) throws {
        let world = World(seed: seed, nodes: 1)
        let node = world[0]
        let directories = Mutex(0)
        let contract = OrderedStoreContract(
            factory: SimulatedStoreFactory(node),
            freshDirectory: {
                let number = directories.withLock { count in
                    count += 1
                    return count
                }
                return "/stores-\(number)"
            },
            crash: { _, directory in
                // The store syncs its own directory, but syncing the parent is up to the caller.
                try node.environment.files.syncDirectory("/")
                node.powerCut()
                node.restart()
                return directory
            })
        try contract.check(promise)
    }
}
