import ChunkStore
import Primitives
import SimulatedRuntime

/// Something that happens to one chunk disk of a machine for a while (P16).
package enum DiskIncident: Sendable, CaseIterable {
    case fails, turnsReadOnly, hangs, fills, vanishes
    /// It works, and in the end is plugged in again with the contents that it had at the start.
    case returnsStale
    /// It and the next disk are mounted at each other's paths.
    case swapsPaths
    case isDrained

    /// Injects the fault, and returns the action that ends it.
    package func inject(into machine: SimulatedNode, disk position: Int) -> @Sendable () -> Void {
        let disk = machine.chunkDisks[position]
        let next = machine.chunkDisks[(position + 1) % machine.chunkDisks.count]
        let (path, nextPath) = (disk.mountPoint, next.mountPoint)
        switch self {
        case .fails: disk.state = .failed
        case .turnsReadOnly: disk.state = .readOnly
        case .hangs: disk.state = .hung
        case .fills: disk.capacityBytes = disk.usedBytes
        case .vanishes:
            disk.mountPoint = nil
            return { disk.mountPoint = path }
        case .returnsStale:
            let snapshot = disk.snapshot()
            return { disk.restore(snapshot) }
        case .swapsPaths:
            (disk.mountPoint, next.mountPoint) = (nextPath, path)
            return { (disk.mountPoint, next.mountPoint) = (path, nextPath) }
        case .isDrained:
            // Both fail without harm while the root disk is full.
            _ = Result { try machine.editDisks { list, _ in try list.drain(path ?? "") } }
            return {
                _ = Result { try machine.editDisks { try $0.add(path ?? "", random: 0, $1) } }
            }
        }
        return { (disk.state, disk.capacityBytes) = (.working, disk.sizeBytes) }
    }
}

extension SimulatedNode {
    /// Changes the node's list of disks, as `holdfast disk` does, but without disk errors.
    package func editDisks(_ edit: (inout DiskList, SimulatedFileSystem) throws -> Void) throws {
        let (files, saved) = (self.externalFiles, (self.disk.conditions, self.disk.failingSync))
        (self.disk.conditions, self.disk.failingSync) = (DiskConditions(), nil)
        defer { (self.disk.conditions, self.disk.failingSync) = saved }
        var list = try DiskList(of: SimulatedCluster.dataDirectory, files)
        try edit(&list, files)
        try list.save(files)
    }
}
