import Primitives

/// The descriptors of a loop, by cell. A token includes the cell's generation, so a stale event
/// finds nothing even if the cell has been reused.
struct DescriptorTable {
    private struct Cell {
        var generation: UInt32 = 0
        var descriptor: Descriptor?
    }

    private var cells: [Cell] = []
    private var free: [UInt32] = []

    mutating func insert(_ descriptor: Descriptor) -> UInt64 {
        let cell = self.free.popLast() ?? UInt32(self.cells.count)
        if cell == self.cells.count { self.cells.append(Cell()) }
        self.cells[Int(cell)].descriptor = descriptor
        return UInt64(self.cells[Int(cell)].generation) << 32 | UInt64(cell)
    }

    subscript(token: UInt64) -> Descriptor? {
        let cell = Int(UInt32(truncatingIfNeeded: token))
        guard cell < self.cells.count, self.cells[cell].generation == token >> 32 else {
            return nil
        }
        return self.cells[cell].descriptor
    }

    var all: [Descriptor] { self.cells.compactMap(\.descriptor) }

    mutating func remove(_ token: UInt64) {
        invariant(self[token] != nil, "a descriptor was removed twice")
        let cell = UInt32(truncatingIfNeeded: token)
        self.cells[Int(cell)].descriptor = nil
        self.cells[Int(cell)].generation &+= 1
        self.free.append(cell)
    }
}
