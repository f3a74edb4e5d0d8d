import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing

@Suite struct ReservationTests {
    /// Three locked buckets that share a quota of ten objects, and the commands on their way.
    private struct Network {
        static let buckets = ["one", "two", "three"].map(bucketName)

        let world: DriveWorld
        var pending: [AnyCommand] = []

        init() throws {
            self.world = try DriveWorld(quotaBytes: 30)
            try self.world.group.own(Self.buckets.map(\.slot))
            for name in Self.buckets {
                try self.world.send(
                    CreateBucket(
                        name: name, owner: ada.owner, wrappedKey: [1, 2, 3], limitBytes: 30,
                        settings: BucketSettings(objectLock: ObjectLockConfiguration()),
                        reservesQuota: true))
            }
        }

        /// Applies a command, and queues the one with which an edge or a leader would go on.
        mutating func deliver(_ command: any Command) throws {
            let result = unwrap(try self.world.group.send(AnyCommand(command)))
            if case .needsQuota(let reservation) = result.read(as: CommandRefusal.self) {
                self.pending.append(AnyCommand(reservation))
            } else if let reservation = command as? ReserveQuota,
                case .quotaReserved(let limit, let items) = result.read(
                    as: ReserveQuota.Outcome.self)
            {
                self.pending.append(
                    AnyCommand(RaiseBucketLimit(to: limit, after: reservation, items: items)))
            } else if case .reservationsEnded(let usage) = result.read(
                as: EndReservations.Outcome.self)
            {
                let charge = ChargeBucket(
                    usage.bucket, sizeBytes: usage.sizeBytes, to: ada, items: usage.items,
                    epoch: usage.epoch)
                self.pending.append(AnyCommand(charge))
            }
        }

        mutating func write(to bucket: BucketName) throws {
            try self.deliver(put("a", in: bucket, sealedFor: self.world.group.version(of: bucket)))
        }

        mutating func drain() throws {
            while let next = self.pending.popLast() { try self.deliver(next.command) }
        }

        /// Checks that the drive pays for all that each bucket has or may add. Returns their size.
        @discardableResult
        func check() throws -> UInt64 {
            let view = self.world.group.view
            let charges = try view.bucketCharges(of: ada.drive)
            try #require(charges.totalBytes <= 30)
            return try Self.buckets.reduce(0) { sum, name in
                let usage = try view.usage(of: name, ownedBy: ada.owner)
                let mayHold = max(usage.sizeBytes, usage.limitBytes ?? .max)
                try #require(mayHold <= charges[name].sizeBytes)
                try #require(max(usage.items, usage.reservedItems) <= charges[name].items)
                return sum + usage.sizeBytes
            }
        }
    }

    @Test(arguments: 1...8 as ClosedRange<UInt64>)
    func `late, lost and repeated commands neither exceed a quota nor waste it`(seed: UInt64) throws
    {
        var (network, random) = (try Network(), SeededGenerator(seed: seed))
        for _ in 0..<300 {
            let bucket = unwrap(Network.buckets.randomElement(using: &random))
            network.pending.shuffle(using: &random)
            switch Int.random(in: 0..<16, using: &random) {
            case 0:
                try network.deliver(EndReservations(of: bucket, ownedBy: ada.owner, maxItems: .max))
            case 1: _ = network.pending.popLast()
            case 2: network.pending += network.pending.suffix(1)
            case 3:
                // From a leader that read the bucket before it had object lock.
                try network.deliver(SetBucketLimit(30, of: bucket, ownedBy: ada.owner))
                try network.deliver(ChargeBucket(bucket, sizeBytes: 0, to: ada))
            case 4..<9: try network.write(to: bucket)
            default: if let next = network.pending.popLast() { try network.deliver(next.command) }
            }
            try network.check()
        }
        try network.drain()
        for bucket in Network.buckets {
            try network.deliver(EndReservations(of: bucket, ownedBy: ada.owner, maxItems: .max))
        }
        for _ in 0..<24 {
            try network.drain()
            try network.write(to: Network.buckets[0])
        }
        try expectEqual(network.check(), 30)
    }
}
