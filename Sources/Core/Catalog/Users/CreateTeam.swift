import OrderedStorage
import Primitives
import Wire

/// Creates a team and its first drive.
package struct CreateTeam: Command {
    package static let rules = CommandRules(
        tag: 58, scope: .dataGroups, proposer: .operator, isIdempotent: true, grows: true)

    package let name: UserName
    /// The drive's encryption key, wrapped with the master key.
    package let wrappedKey: [UInt8]
    /// The drive's quota in bytes, or `nil` if it is unlimited.
    package let quotaBytes: UInt64?

    package init(_ name: UserName, wrappedKey: [UInt8], quotaBytes: UInt64?) {
        self.name = name
        self.wrappedKey = wrappedKey
        self.quotaBytes = quotaBytes
    }

    package enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case teamCreated = 36
        /// The name belongs to a user, team, drive or bucket.
        case nameTaken = 49
        case wrongMasterKey = 192
        case limitReached = 5
    }

    package var slot: Slot? { self.name.slot }

    package func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let bucket = try entry.anyBucket(self.name.drive) {
            // The key is random, so a match identifies a retry.
            return bucket.isDrive && bucket.wrappedKey == self.wrappedKey
                ? .teamCreated : .nameTaken
        }
        if let refusal: Outcome = try entry.secrets.refusal(of: self.wrappedKey) { return refusal }
        entry.set(Team(name: self.name, created: entry.now))
        try DriveTree.create(
            self.name.drive, of: self.name, wrappedKey: self.wrappedKey,
            quotaBytes: self.quotaBytes, in: entry)
        return .teamCreated
    }
}

extension CreateTeam: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.name)
        writer.writeBytes(self.wrappedKey)
        writer.writeOptional(self.quotaBytes) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let name = try UserName(from: &reader)
        let key = try reader.readBytes(field: "wrapped key", limit: CatalogLimits.wrappedBytes)
        self.init(
            name, wrappedKey: Array(key),
            quotaBytes: try reader.readOptional { (reader) throws(FormatError) in
                try reader.read()
            })
    }
}
