package import OrderedStorage
package import Primitives
internal import Wire

/// Creates a further drive for a team.
package struct CreateDrive: Command {
    package static let rules = CommandRules(
        tag: 78, scope: .dataGroups, proposer: .operator, mayRepeat: true, grows: true)

    package let drive: BucketName
    package let team: UserName
    /// The drive's own key, sealed under the master key.
    package let wrappedKey: [UInt8]
    /// Nil: none.
    package let quotaBytes: UInt64?

    package init(
        _ drive: BucketName, of team: UserName, wrappedKey: [UInt8], quotaBytes: UInt64?
    ) {
        self.drive = drive
        self.team = team
        self.wrappedKey = wrappedKey
        self.quotaBytes = quotaBytes
    }

    package enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case driveCreated = 88
        /// A user, a team, a drive or a bucket has the name.
        case nameTaken = 49
        case wrongMasterKey = 192
        case limitReached = 5
    }

    package var slot: Slot? { self.drive.slot }

    package func isAllowed(to proof: PersonalProof) -> Bool { proof.isOfAdministrator }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let bucket = try entry.anyBucket(self.drive) {
            return bucket.isDrive && bucket.wrappedKey == self.wrappedKey
                ? .driveCreated : .nameTaken
        }
        if let refusal: Outcome = try entry.secrets.refusal(of: self.wrappedKey) { return refusal }
        try DriveTree.create(
            self.drive, of: self.team, wrappedKey: self.wrappedKey, quotaBytes: self.quotaBytes,
            in: entry)
        return .driveCreated
    }
}

/// Gives a drive to another user or team, or deletes it with everything in it.
package struct HandOverDrive: Command {
    package static let rules = CommandRules(
        tag: 79, scope: .dataGroups, proposer: .operator, mayRepeat: true)

    package let drive: BucketName
    package let owner: UserName
    /// Nil: nobody.
    package let heir: UserName?

    package init(_ drive: BucketName, from owner: UserName, to heir: UserName?) {
        self.drive = drive
        self.owner = owner
        self.heir = heir
    }

    package enum Outcome: UInt8, CommandOutcome {
        case driveHandedOver = 89
        /// There is no such drive, or it belongs to somebody else.
        case noSuchDrive = 93
    }

    package var slot: Slot? { self.drive.slot }

    package func isAllowed(to proof: PersonalProof) -> Bool { proof.isOfAdministrator }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.anyBucket(self.drive), bucket.isDrive else {
            return .noSuchDrive
        }
        if bucket.owner == self.heir?.owner { return .driveHandedOver }
        guard bucket.owner == self.owner.owner else { return .noSuchDrive }
        try entry.handOver(self.drive, from: self.owner, to: self.heir)
        return .driveHandedOver
    }
}

extension CreateDrive: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.team)
        writer.writeBytes(self.wrappedKey)
        writer.writeOptional(self.quotaBytes) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        let team = try UserName(from: &reader)
        let key = try reader.readBytes(field: "wrapped key", limit: CatalogLimits.wrappedBytes)
        self.init(
            drive, of: team, wrappedKey: Array(key),
            quotaBytes: try reader.readOptional { (reader) throws(FormatError) in
                try reader.read()
            })
    }
}

extension HandOverDrive: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.owner)
        writer.writeOptionalMessage(self.heir)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        let owner = try UserName(from: &reader)
        self.init(drive, from: owner, to: try reader.readOptionalMessage())
    }
}
