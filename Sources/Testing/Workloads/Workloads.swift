// Workloads uses the whole product in the simulator, through its real APIs, and compares the
// answers with plain models. Each folder has one `SimulatedWorkload`; `Workloads.all` lists them.
// `ContentModel` has the two checks that all workloads with drives share.

import Simulation

package enum Workloads {
    /// The workloads from which a seed chooses.
    package static let all: [any SimulatedWorkload.Type] = [
        ObjectWorkload.self, FilesWorkload.self, AccessWorkload.self, SyncWorkload.self,
        HashWorkload.self, HistoryWorkload.self,
    ]
}
