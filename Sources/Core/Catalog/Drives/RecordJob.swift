import OrderedStorage
import Primitives
import Wire

/// Records the progress of a `DriveJob`.
package struct RecordJob: Command {
    package static let rules = CommandRules(
        tag: 62, scope: .dataGroups, proposer: .edge, grows: true)

    package let job: DriveJob
    /// The last `DriveJob.updated` that the edge has seen. If the stored value differs, another
    /// edge has taken over the job.
    package let known: Timestamp

    package init(_ job: DriveJob, known: Timestamp) {
        self.job = job
        self.known = known
    }

    package enum Outcome: CommandOutcome {
        case jobRecorded(at: Timestamp)
        case jobTakenOver
        case limitReached

        package func encode(into writer: inout ByteWriter) {
            switch self {
            case .jobRecorded(let time): writer.write(tag: 94) { $0.write(time) }
            case .jobTakenOver: writer.write(UInt8(95))
            case .limitReached: writer.write(UInt8(5))
            }
        }

        package init(from reader: inout ByteReader) throws(FormatError) {
            switch try reader.read(UInt8.self) {
            case 94: self = .jobRecorded(at: try reader.readTimestamp())
            case 95: self = .jobTakenOver
            case 5: self = .limitReached
            default: throw reader.unknownOutcome
            }
        }
    }

    package var slot: Slot? { self.job.user.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = CatalogKeys.job(self.job.id, of: self.job.user)
        let present = try entry.view.row(CatalogFamilies.rows, key, as: DriveJob.self)
        if let present {
            guard present.updated == self.known, present.state == .running else {
                return .jobTakenOver
            }
        } else if try entry.view.jobs(of: self.job.user).count >= CatalogLimits.jobsPerUser {
            return .limitReached
        }
        var job = self.job
        // Two updates within one millisecond must get different timestamps. The edge's clock must
        // not count: a timestamp in the future would delay the job's recovery until then.
        job.updated = present.map { max(entry.now, $0.updated + .milliseconds(1)) } ?? entry.now
        try entry.slotRows.set(DriveJobRows.self, key, to: job.encoded)
        return .jobRecorded(at: job.updated)
    }
}

extension RecordJob: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.job)
        writer.write(self.known)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let job = try DriveJob(from: &reader)
        self.init(job, known: try reader.readTimestamp())
    }
}
