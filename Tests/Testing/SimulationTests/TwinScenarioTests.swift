import IORuntime
import Node
import Primitives
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Tests copies of nodes, and second clusters, that run beside a live cluster (P14 and P17).
struct TwinScenarioTests {
    private static let trial = "t1.cluster,t2.cluster,t3.cluster"

    /// Plays a script on a cluster of three nodes that has stored the object `0`.
    private static func withCluster(_ script: (IdenticalNodes) throws -> Void) throws {
        try IdenticalNodes.run(count: 3, seed: 1) { nodes in
            nodes.simulator.allowsTermination = true
            try nodes.settle()
            try script(nodes)
        }
    }

    private static func copies(of nodes: IdenticalNodes) -> [SimulatedNode] {
        nodes.machines.enumerated().map { nodes.addMachine("t\($0 + 1)", copying: $1) }
    }

    @Test(.full, arguments: [Self.trial, "none"])
    func `a trial restore takes no write from the live cluster`(peers: String) throws {
        try Self.withCluster { nodes in
            let copies = Self.copies(of: nodes)
            try nodes.start(apart: copies, with: ["HOLDFAST_PEERS": peers])
            try nodes.pass(.seconds(15))
            for machine in nodes.machines[0...1] { machine.crash() }
            try nodes.pass(.seconds(45))
            try nodes.start(nodes.machines)
            try nodes.pass(.seconds(10))
            let acknowledged = try (nodes.machines + copies).filter {
                try nodes.attempt("PUT", $0.name, [1], at: $0) != nil
            }
            for copy in copies { copy.crash() }
            try nodes.pass(.seconds(40))
            for name in acknowledged.map(\.name) {
                #expect(try nodes.attempt("GET", name, at: nodes.machines[0]) == [1], "\(name)")
            }
            #expect(acknowledged.map(\.name) == ["n1", "n2", "n3"])
        }
    }

    @Test(.ci) func `a fork serves the files beside the original, and neither sees the other`()
        throws
    {
        try Self.withCluster { nodes in
            // The copies' names sort in another order than their node IDs.
            let copies = zip(["t2", "t1", "t3"], nodes.machines).map {
                nodes.addMachine($0, copying: $1)
            }
            try nodes.start(
                apart: copies, with: ["HOLDFAST_PEERS": Self.trial, "HOLDFAST_FORK": "trial"])
            try nodes.pass(.seconds(20))
            #expect(try nodes.attempt("GET", "0", at: copies[2]) != nil)
            #expect(try nodes.attempt("PUT", "fork", [1], at: copies[0]) != nil)
            #expect(try nodes.attempt("GET", "fork", at: nodes.machines[0]) == nil)

            // With the settings of an original, and while that is down, a copy still isn't one.
            for machine in copies + [nodes.machines[0]] { machine.crash() }
            try nodes.start([copies[0]])
            try nodes.pass(.seconds(15))
            #expect(try nodes.attempt("GET", "0", at: copies[0]) == nil)
        }
    }

    @Test(.full) func `a copy of a live fork waits, although it lists the originals`() throws {
        try Self.withCluster { nodes in
            let fork = Self.copies(of: nodes)
            for machine in nodes.machines { machine.crash() }
            var settings = [
                "HOLDFAST_PEERS": Self.trial, "HOLDFAST_FORK": "trial", "HOLDFAST_FORK_LIVE": "on",
            ]
            try nodes.start(apart: fork, with: settings)
            try nodes.pass(.seconds(20))
            #expect(try nodes.attempt("GET", "0", at: fork[0]) != nil)

            let copy = nodes.addMachine("u1", copying: fork[0])
            settings["HOLDFAST_PEERS"] = "u1.cluster,n2.cluster,n3.cluster"
            try nodes.start(apart: [copy], with: settings)
            try nodes.pass(.seconds(15))
            #expect(try nodes.probe("/readyz", of: copy)?.contains("holdfast node release") == true)
        }
    }

    @Test(.full)
    func `a node moves to a new name, and its old machine stays out until it is released`()
        throws
    {
        try Self.withCluster { nodes in
            let old = nodes.machines[2]
            old.crash()
            let new = nodes.addMachine("t3", copying: old)
            try nodes.start(apart: [new], with: [:])
            try nodes.pass(.seconds(20))
            #expect(try nodes.attempt("GET", "0", at: new) != nil)

            try nodes.start([old])
            try nodes.pass(.seconds(30))
            #expect(!old.isRunning && new.isRunning)
            new.crash()
            try nodes.start([old])
            try nodes.pass(.seconds(45))
            #expect(try nodes.probe("/readyz", of: old)?.contains("holdfast node release") == true)
            #expect(try nodes.probe("/healthz", of: old) == nil)

            #expect(try NameConflict.release(in: "/identity", old.externalFiles) != nil)
            try nodes.settle()
        }
    }

    @Test(.full) func `the old machines of two moved nodes form no second majority`() throws {
        try Self.withCluster { nodes in
            let moved = try nodes.machines[0...1].map { old in
                old.crash()
                let new = nodes.addMachine("t\(old.name)", copying: old)
                try nodes.start(apart: [new], with: [:])
                try nodes.pass(.seconds(30))
                return new
            }
            try nodes.start(nodes.machines)
            for _ in 0..<6 {
                try nodes.pass(.seconds(5))
                #expect(try nodes.attempt("PUT", "old", [1], at: nodes.machines[0]) == nil)
            }
            #expect(try nodes.attempt("PUT", "new", [1], at: moved[0]) != nil)
        }
    }

    @Test(.ci) func `a second cluster doesn't join the first through a stale name`() throws {
        try Self.withCluster { nodes in
            let others = ["t1", "t2"].map { nodes.addMachine($0) }
            nodes.simulator.network.names["t3.cluster"] = [nodes.machines[0].host]
            try nodes.start(apart: others, with: ["HOLDFAST_PEERS": Self.trial])
            try nodes.pass(.seconds(10))
            for machine in others {
                #expect(try nodes.attempt("GET", "0", at: machine) == nil)
                #expect(try nodes.probe("/readyz", of: machine)?.contains("t3.cluster") == true)
            }
        }
    }
}
