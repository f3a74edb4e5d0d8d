import Catalog
import Formats

/// Presents a bucket's policy, ACLs and public access block as one choice: public or private.
struct PublicAccess {
    private let bucket: Bucket
    private let document: JSONValue?
    private let statements: [JSONValue]
    /// The statements that allow nothing to everyone.
    private let privateStatements: [JSONValue]
    /// Whether the public access block keeps the other statements from taking effect.
    private let isRestricted: Bool

    init(_ bucket: Bucket) {
        let text = bucket.settings.policy ?? ""
        let policy = try? BucketPolicy(text, of: bucket.name)
        let document = JSONValue(Array(text.utf8), isStored: true)
        var statements = document?["Statement"].map { [$0] } ?? []
        if case .array(let all)? = statements.first { statements = all }
        (self.bucket, self.document, self.statements) = (bucket, document, statements)
        self.privateStatements =
            policy.map { zip(statements, $0.allowsEveryone).filter { !$0.1 }.map(\.0) }
            ?? statements
        self.isRestricted =
            bucket.settings.publicAccessBlock?.restrictsPolicy == true && policy?.isPublic == true
    }

    private var publicRead: JSONValue {
        [
            "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
            "Resource": .text("arn:aws:s3:::\(self.bucket.name)/*"),
        ]
    }

    /// Whether the policy has any statement besides the one that `changesToPublic` adds.
    var hasCustomPolicy: Bool { self.statements.contains { $0 != self.publicRead } }

    /// `public`, `custom-public`, `private`, or `per-object` if that depends on each object's ACL.
    var status: String {
        if self.statements != self.privateStatements, !self.isRestricted {
            return self.statements.contains(self.publicRead) ? "public" : "custom-public"
        }
        guard self.bucket.settings.honorsACLs else { return "private" }
        return self.bucket.settings.isListable ? "custom-public" : "per-object"
    }

    func changesToPrivate() throws -> [ConfigureBucket.Change] {
        guard self.statements != self.privateStatements else { return [.publicAccessBlock(.all)] }
        return [.publicAccessBlock(.all), try self.policy(self.privateStatements, isPublic: false)]
    }

    func changesToPublic() throws -> [ConfigureBucket.Change] {
        // Lifting the block must not revive a statement that allows more than reading.
        let kept = self.isRestricted ? self.privateStatements : self.statements
        var changes = self.isRestricted ? [try self.policy(kept, isPublic: false)] : []
        if let old = self.bucket.settings.publicAccessBlock {
            let block = PublicAccessBlock(
                blocksACLs: old.blocksACLs, ignoresACLs: old.ignoresACLs, blocksPolicy: false,
                restrictsPolicy: false)
            if block != old { changes.append(.publicAccessBlock(block)) }
        }
        let statements = kept.filter { $0 != self.publicRead } + [self.publicRead]
        return changes + [try self.policy(statements, isPublic: true)]
    }

    private func policy(_ statements: [JSONValue], isPublic: Bool) throws -> ConfigureBucket.Change
    {
        guard !statements.isEmpty else { return .policy(nil, isPublic: false) }
        var members = [JSONValue.Member("Version", "2012-10-17")]
        if case .object(let old)? = self.document {
            members = old.filter { $0.name != "Statement" }
        }
        let bytes = JSONValue.object(members + [.init("Statement", .array(statements))]).bytes
        guard bytes.count <= BucketPolicy.maxBytes else { throw BucketRefusal.settingsTooLarge }
        return .policy(String(decoding: bytes, as: UTF8.self), isPublic: isPublic)
    }
}
