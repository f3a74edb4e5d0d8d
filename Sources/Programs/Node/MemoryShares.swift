/// How much memory a node has, and how it is divided. ops/reference/memory.md has the same table.
package struct MemoryShares: Sendable {
    /// The parts that have a share. The slice cache gets whatever they leave unused.
    package enum Part: CaseIterable, Sendable {
        case uploads, downloads, peerRequests, peerResponses
        case bodies, work, responses, connections, optionalBuffers
        case searchIndexes, databaseCache, heads, leases

        /// The share of `--memory`. Those of the buffers add up to all of it.
        package var thirtySeconds: Int {
            switch self {
            case .searchIndexes: 8
            case .work: 6
            case .uploads, .bodies, .databaseCache: 4
            case .downloads, .peerRequests, .peerResponses: 3
            case .responses, .connections, .optionalBuffers: 3
            case .heads: 2
            case .leases: 1
            }
        }
    }

    static let minBytes = 256 << 20

    /// The value of `--memory`, or `nil` to follow the machine.
    package var configuredBytes: Int?
    /// What the process may use. Only the program knows the real values.
    package var available: (machineBytes: Int, cgroupBytes: Int?) = (4 << 30, nil)

    package init() {}

    private var limitBytes: Int {
        min(self.available.machineBytes, self.available.cgroupBytes ?? .max)
    }

    /// The limit on the process's resident memory. By default, it is half of the cgroup's limit, or
    /// else a quarter of the machine, which the node may share with other programs.
    package var totalBytes: Int {
        let divisor = self.limitBytes < self.available.machineBytes ? 2 : 4
        return self.configuredBytes ?? max(((self.limitBytes / divisor) >> 20) << 20, Self.minBytes)
    }

    /// The memory for decoders, which are processes of their own.
    package var decoderBytes: Int { self.limitBytes / 4 }

    package subscript(part: Part) -> Int { self.totalBytes / 32 * part.thirtySeconds }
}
