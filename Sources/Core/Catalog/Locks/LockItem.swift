import OrderedStorage
import Primitives
import Wire

/// Creates or refreshes a lock (RFC 4918 §9.10).
package struct LockItem: SubjectCommand {
    package static let rules = CommandRules(tag: 200, scope: .dataGroups, proposer: .edge)

    package let drive: BucketName
    package let subject: Subject
    package let path: ItemPath
    package let request: Request
    /// How long the lock lasts from now on, up to `CatalogLimits.lockSeconds`.
    package let seconds: UInt32

    /// Which lock the subject wants.
    package enum Request: Equatable, Sendable {
        case new(LockToken, Lock.Terms)
        /// A lock that covers the item, and whose token the subject presents.
        case refresh
    }

    package init(
        _ request: Request, on path: ItemPath, in drive: BucketName,
        by subject: some SubjectConvertible, seconds: UInt32
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
        self.request = request
        self.seconds = seconds
    }

    package enum Outcome: CommandOutcome {
        case lockGranted(Lock)
        case driveRefused(DriveRefusal)

        package func encode(into writer: inout ByteWriter) {
            switch self {
            case .lockGranted(let lock): writer.write(tag: 200) { $0.write(lock) }
            case .driveRefused(let refusal): writer.write(tag: 85) { $0.write(refusal.rawValue) }
            }
        }

        package init(from reader: inout ByteReader) throws(FormatError) {
            switch try reader.read(UInt8.self) {
            case 200: self = .lockGranted(try Lock(from: &reader))
            case 85:
                guard let refusal = DriveRefusal(rawValue: try reader.read()) else {
                    throw reader.unknownOutcome
                }
                self = .driveRefused(refusal)
            default: throw reader.unknownOutcome
            }
        }
    }

    package var slot: Slot? { self.drive.slot }
    package var grows: Bool { self.request != .refresh }

    func outcome(refusedFor reason: DriveRefusal) -> Outcome { .driveRefused(reason) }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive) else { return .driveRefused(.noSuchDrive) }
        let found = try tree.view.find(self.path)
        if let refusal = try tree.refusal(of: self.subject, as: .editor, on: found.items) {
            return .driveRefused(refusal)
        }
        guard found.item != nil, found.isPresent else { return .driveRefused(.noSuchItem) }
        let locks = tree.locks.view
        switch self.request {
        case .new(let token, let terms):
            let others =
                try terms.isDeep ? locks.coveringOrBelow(found.items) : locks.covering(found.items)
            guard others.allSatisfy({ $0.terms.isShared && terms.isShared }) else {
                return .driveRefused(.locked)
            }
            return try self.grant(token, terms, on: found.items, in: tree)
        case .refresh:
            guard let lock = try locks.covering(found.items).first(where: self.subject.holds) else {
                return .driveRefused(.noSuchLock)
            }
            return try self.grant(lock.token, lock.terms, on: found.items(through: lock), in: tree)
        }
    }

    private func grant(
        _ token: LockToken, _ terms: Lock.Terms, on items: [Item], in tree: DriveTree
    ) throws(StoreError) -> Outcome {
        guard let item = items.last, let basis = try tree.locks.basis(of: self.subject, on: items)
        else { return .driveRefused(.forbidden) }
        let lifetime = Duration.seconds(Int64(min(self.seconds, CatalogLimits.lockSeconds)))
        let lock = Lock(
            token: token, item: item.number, holder: self.subject.user, terms: terms,
            refreshed: tree.entry.now, expires: tree.entry.now + lifetime, basis: basis)
        try tree.locks.update(CatalogKeys.locks(on: items, in: self.drive)) { locks in
            locks.filter { $0.token != token } + [lock]
        }
        return .lockGranted(lock)
    }
}

extension LockItem: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.write(self.path)
        writer.write(self.seconds)
        writer.write(self.request != .refresh)
        if case .new(let token, let terms) = self.request {
            writer.write(token)
            writer.write(terms)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.drive = try BucketName(from: &reader)
        self.subject = try Subject(from: &reader)
        self.path = try ItemPath(from: &reader)
        self.seconds = try reader.read()
        if try reader.readBool() {
            self.request = .new(try LockToken(from: &reader), try Lock.Terms(from: &reader))
        } else {
            self.request = .refresh
        }
    }
}
