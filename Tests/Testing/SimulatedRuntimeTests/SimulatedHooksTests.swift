import Primitives
import SimulatedRuntime
import Testing

struct SimulatedHooksTests {
    @Test func `only the chosen bug is planted, and only while the hooks are installed`() {
        let planted = SimulatedHooks(seed: 1, bug: .voteTwice).whileInstalled {
            PlantedBug.allCases.filter(\.isPlanted)
        }
        #expect(planted == [.voteTwice])
        #expect(!PlantedBug.voteTwice.isPlanted)
    }
}
