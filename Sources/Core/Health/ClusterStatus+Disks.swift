/// The conditions of the checks about disks and their space.
extension ClusterStatus {
    var stores: [Member] { self.nodes.filter { $0.roles.contains("store") } }

    /// Whether the stores' figures are current, and cover all chunks.
    var areStoresIntact: Bool {
        self.stores.allSatisfy {
            $0.isResponding && $0.report?.store != nil && $0.report?.hasLostChunks == false
                && !$0.hasUnavailableChunks
        } && (self.coding == nil || self.uncountedGroups.isEmpty)
    }

    static func offlineDisks(_ report: NodeReport) -> [String] {
        if report.store?.disks.isEmpty == true { return ["has no chunk disk"] }
        return (report.store?.disks ?? []).compactMap { disk -> String? in
            switch disk.state {
            case .online, .draining:
                disk.isReadOnly ? "can't write to \(disk.path): it is read-only" : nil
            case .opening: "is still opening \(disk.path)"
            case .offline: "can't use \(disk.path): \(disk.cause ?? "see its log")"
            }
        }
    }

    var slowMetadataDisks: [String] {
        self.nodes.filter { $0.isResponding && $0.isMetadataStalled }.map {
            "node \($0.id) has waited \($0.report?.disk?.writeSeconds ?? 0) seconds for a write "
                + "to its metadata disk"
        }
    }

    static func fullDisks(_ report: NodeReport) -> [String] {
        func warning(_ name: String, free: UInt64, of size: UInt64) -> String? {
            guard size > 0, report.spaceWarningPercent < 100 else { return nil }
            let percent = UInt128(size - min(size, free)) * 100 / UInt128(size)
            return percent < report.spaceWarningPercent ? nil : "has used \(percent) % of \(name)"
        }
        let online = report.store?.disks.filter { $0.state == .online } ?? []
        var details =
            report.store?.isFull == true && !online.isEmpty
            ? ["is full, and refuses uploads"]
            : online.compactMap { warning($0.path, free: $0.usableBytes, of: $0.capacityBytes) }
        guard let disk = report.disk else { return details }
        if disk.isFull {
            details.append(
                "refuses writes until \(disk.missingBytes / 1_000_000 + 1) MB of its metadata "
                    + "disk are freed")
        } else if let text = warning(
            "its metadata disk", free: disk.freeBytes, of: disk.capacityBytes)
        {
            details.append(text)
        }
        return details
    }

    /// Names the stores on which pending copies have to wait for space.
    public var repairObstacles: [String] {
        guard self.repairs.copiesPending > 0 else { return [] }
        return self.openStores.filter { ChunkSpace($0.disks).isExhausted }.map {
            "node \($0.id) has no space left for repairs and drains"
        }
    }

    /// The losses that repair would lack the space for. If every store has every chunk, no space
    /// can replace a node, so only the loss of one of several disks is considered.
    var unrepairableLosses: [String] {
        let stores = self.stores.filter { !$0.isDraining && $0.hasOnlineDisk }
        guard let copies = self.replicaCount, copies > 1, stores.count >= copies,
            let used = self.capacity?.usedBytes, self.areStoresIntact
        else { return [] }
        // `share` bytes must fit on each of `width` different stores. `pinned` is the size of the
        // fragments that each store must keep, because no other store is left to take them.
        var (width, share, pinned) = (copies, used, UInt64(0))
        if let coding = self.codingInUse {
            let coded = min(used, self.repairs.bytesCoded)
            (share, pinned) = (used - coded, coded / UInt64(coding.dataCount))
            if stores.count > coding.fragmentCount {
                // Whatever fits as fragments also fits as copies of the same total size.
                width = coding.fragmentCount
                (share, pinned) = (share / UInt64(width) * UInt64(copies) + pinned, 0)
            }
        }
        // If every store has a fragment of every coded chunk, only copies can move.
        func space(_ store: Member) -> UInt128 {
            let kept = UInt128(pinned) + UInt128(ChunkSpace(store.disks).headroomBytes)
            return store.totalBytes - min(store.totalBytes, kept)
        }
        let fitsWithout = ZoneSpace(stores, copies: width, bytes: space).fitsWithoutOne(share)
        return stores.filter { $0.report?.spaceWarningPercent != 100 }.compactMap { store in
            if stores.count > width, !fitsWithout(store.zone, space(store)) {
                return "the other nodes couldn't absorb node \(store.id)"
            }
            guard let disk = store.disks.max(by: { $0.totalBytes < $1.totalBytes }),
                store.disks.count(where: { $0.state == .online }) > 1
            else { return nil }
            let others = ChunkSpace(
                usedBytes: 0, usableBytes: UInt64(clamping: store.totalBytes - disk.totalBytes))
            let needed = stores.count > width ? pinned : share + pinned
            guard others.spareBytes < needed else { return nil }
            return "the other disks of node \(store.id) couldn't absorb \(disk.path)"
        }
    }
}

extension ClusterStatus.Member {
    /// A voter whose writes take this long is of no use to its groups.
    private static let maxWriteSeconds: UInt64 = 5

    public var disks: [NodeReport.ChunkDisk] { self.report?.store?.disks ?? [] }

    /// Whether the node counts as lost because of a disk, although it may be running.
    public var hasDiskTrouble: Bool {
        self.isMetadataStalled || self.hasUnavailableChunks
            || self.report?.store != nil && !self.hasOnlineDisk
    }

    var totalBytes: UInt128 { self.disks.reduce(0) { $0 + $1.totalBytes } }

    var hasOnlineDisk: Bool { self.disks.contains { $0.state == .online } }

    var isMetadataStalled: Bool { self.report?.disk?.writeSeconds ?? 0 >= Self.maxWriteSeconds }

    /// Whether the groups count copies that the node can't read.
    var hasUnavailableChunks: Bool {
        self.hasOfflineChunks || self.disks.contains { $0.state == .opening }
    }

    /// Whether the groups may count copies that the store lacks, as after restoring a snapshot.
    public var isCheckingHoldings: Bool {
        guard let report = self.report else { return false }
        // A store that has only just started has yet to describe its disks.
        return report.store?.isCheckingHoldings ?? self.roles.contains("store")
    }

    var hasOfflineChunks: Bool { self.disks.contains { $0.state == .offline && $0.chunks > 0 } }
}

extension NodeReport.ChunkDisk {
    /// Whether it drains because its file system refuses writes.
    public var isReadOnly: Bool { self.state == .draining && self.cause != nil }

    /// Whether it can't take chunks until an operator has repaired it.
    public var isFaulty: Bool { self.state == .offline || self.isReadOnly }

    /// The state as operators see it.
    public var stateName: String { self.isReadOnly ? "read-only" : self.state.rawValue }

    /// The space that chunks use or may use.
    fileprivate var totalBytes: UInt128 {
        self.state == .online ? UInt128(self.usedBytes) + UInt128(self.usableBytes) : 0
    }
}
