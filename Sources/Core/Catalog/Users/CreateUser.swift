import OrderedStorage
import Primitives
import Wire

/// Creates a user and their drive.
package struct CreateUser: Command {
    package static let rules = CommandRules(
        tag: 48, scope: .dataGroups, proposer: .operator, isIdempotent: true, grows: true)

    package let name: UserName
    package let isAdministrator: Bool
    /// The initial password, or `nil` if the user will be invited.
    package let password: PasswordRecord?
    /// The drive's encryption key, wrapped with the master key.
    package let wrappedKey: [UInt8]
    /// The drive's quota in bytes, or `nil` if it is unlimited.
    package let quotaBytes: UInt64?

    package init(
        name: UserName, isAdministrator: Bool, password: PasswordRecord?, wrappedKey: [UInt8],
        quotaBytes: UInt64? = nil
    ) {
        self.name = name
        self.isAdministrator = isAdministrator
        self.password = password
        self.wrappedKey = wrappedKey
        self.quotaBytes = quotaBytes
    }

    package enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case userCreated = 48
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
                ? .userCreated : .nameTaken
        }
        if let refusal: Outcome = try entry.secrets.refusal(of: self.wrappedKey) { return refusal }
        var user = User(
            name: self.name, created: entry.now, isAdministrator: self.isAdministrator)
        user.password = self.password
        try entry.set(user)
        try DriveTree.create(
            self.name.drive, of: self.name, wrappedKey: self.wrappedKey,
            quotaBytes: self.quotaBytes, in: entry)
        return .userCreated
    }
}

extension CreateUser: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.name)
        writer.write(self.isAdministrator)
        writer.writeOptionalMessage(self.password)
        writer.writeBytes(self.wrappedKey)
        writer.writeOptional(self.quotaBytes) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            name: try UserName(from: &reader), isAdministrator: try reader.readBool(),
            password: try reader.readOptionalMessage(),
            wrappedKey: Array(
                try reader.readBytes(field: "wrapped key", limit: CatalogLimits.wrappedBytes)),
            quotaBytes: try reader.readOptional { (reader) throws(FormatError) in
                try reader.read()
            })
    }
}
