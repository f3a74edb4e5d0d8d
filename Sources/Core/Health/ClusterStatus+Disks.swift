/// The conditions of the checks about disks and their space.
extension ClusterStatus {
    var stores: [Member] { self.nodes.filter { $0.roles.contains("store") } }

    /// Whether the stores' figures are current, and cover all chunks.
    var areStoresIntact: Bool {
        self.stores.allSatisfy {
            $0.isResponding && $0.report?.store != nil && $0.report?.hasLostChunks == false
                && !$0.hasUnavailableChunks
        }
    }

    static func offlineDisks(_ report: NodeReport) -> [String] {
        if report.store?.disks.isEmpty == true { return ["has no chunk disk"] }
        return (report.store?.disks ?? []).compactMap { disk in
            switch disk.state {
            case .online, .draining: nil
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

    /// The losses that repair would lack the space for. If every store has every chunk, no space
    /// can replace a node, so only the loss of one of several disks is considered.
    var unrepairableLosses: [String] {
        let stores = self.stores.filter { !$0.isDraining && $0.hasOnlineDisk }
        guard let copies = self.replicaCount, copies > 1, stores.count >= copies,
            let used = self.capacity?.usedBytes, self.areStoresIntact
        else { return [] }
        func size(_ disk: NodeReport.ChunkDisk) -> UInt128 {
            disk.state == .online ? UInt128(disk.usedBytes) + UInt128(disk.usableBytes) : 0
        }
        func total(_ store: Member) -> UInt128 { store.disks.reduce(0) { $0 + size($1) } }
        return stores.filter { $0.report?.spaceWarningPercent != 100 }.compactMap { store in
            if stores.count > copies {
                let rest = ZoneSpace(
                    stores.filter { $0.id != store.id }, copies: copies, bytes: total)
                return rest.fits(used) ? nil : "the other nodes couldn't absorb node \(store.id)"
            }
            guard let disk = store.disks.max(by: { size($0) < size($1) }),
                store.disks.count(where: { $0.state == .online }) > 1,
                total(store) - size(disk) < used
            else { return nil }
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

    var hasOnlineDisk: Bool { self.disks.contains { $0.state == .online } }

    var isMetadataStalled: Bool { self.report?.disk?.writeSeconds ?? 0 >= Self.maxWriteSeconds }

    /// Whether the groups count copies that the node can't read.
    var hasUnavailableChunks: Bool {
        self.hasOfflineChunks || self.disks.contains { $0.state == .opening }
    }

    var hasOfflineChunks: Bool { self.disks.contains { $0.state == .offline && $0.chunks > 0 } }
}
