import Catalog
import Cryptography
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast key`: manages access keys and link keys. Needs the cluster's certificate authority.
struct KeyCommand {
    static let subcommand = Subcommand(
        name: "key", summary: "create, list, disable and revoke keys",
        help: """
            Usage: holdfast key list [--json]
                   holdfast key create OWNER [--json]
                   holdfast key disable|enable|revoke ID
                   holdfast key rotate-links

            Manage the keys of a running cluster. Requires --dir DIR or HOLDFAST_DIR, the
            cluster directory created by holdfast init.

              list          list all keys with their owner and state
              create        create an access key with full access to OWNER's buckets and no
                            others. The secret is shown only once
              disable       suspend an access key; takes effect within a second
              enable        reactivate a disabled access key
              revoke        delete a key permanently. Links that it has signed stop working
                            within 5 seconds
              rotate-links  create a new link signing key. Existing links keep working until
                            their key is revoked

            See also:
              holdfast help signers       add-signer, for CloudFront-style signed URLs
              holdfast help master-keys   list-master, rotate-master and drop-master
              holdfast help certificates  rotate-intermediate, and how certificates renew

            """,
        verbs: KeyCommand.verbs + MasterKeyCommand.verbs,
        parser: OptionParser(
            flags: KeyCommand.flags + MasterKeyCommand.flags,
            values: KeyCommand.values + MasterKeyCommand.values,
            lists: KeyCommand.lists, operands: 1...100, operandName: "list|create|revoke|…"),
        run: { options, environment in
            if MasterKeyCommand.verbs.contains(options.operands[0]) {
                for name in KeyCommand.flags + KeyCommand.values + KeyCommand.lists
                where options.isGiven(name) {
                    throw CommandError.usage(
                        "option '--\(name)' cannot be used with \(options.operands[0])")
                }
                try await MasterKeyCommand(options).run(in: environment)
            } else {
                for name in MasterKeyCommand.flags + MasterKeyCommand.values
                where options.isGiven(name) {
                    throw CommandError.option(name, requires: "drop-master")
                }
                try await KeyCommand(options).run(in: environment)
            }
            return 0
        })

    static let signerHelp = """
        Usage: holdfast key add-signer FILE --owner OWNER --dir DIR [OPTIONS]

        Let your application sign URLs and cookies for /BUCKET/KEY as it would for
        Amazon CloudFront. FILE is the public key in PEM: RSA with 2048 to 4096 bits, or
        ECDSA on P-256. To create one:

          openssl genrsa -out private.pem 2048
          openssl pkey -in private.pem -pubout -out public.pem

        To sign, the application needs the private key, the key pair ID that this
        command prints, and the full URL, including the host. Signed URLs allow GET and
        HEAD in OWNER's buckets. Revoke one with holdfast link revoke URL, or all with
        holdfast key revoke ID.

          --owner OWNER   the owner of the buckets, as shown by holdfast key list
          --id ID         use an existing key pair ID, such as K2JCJMDEHXQW5F
          --prefix NAME/  allow only paths that start with NAME/, such as photos/ or
                          photos/2026/; can be repeated
          --sha256        reject SHA-1 signatures, which most signers use by default

        """
    static let certificateHelp = """
        Usage: holdfast key rotate-intermediate --dir DIR

        The key of the cluster's root certificate stays with you, in DIR/authority. Meta
        nodes hold an intermediate, with which they certify the recorded nodes for 90
        days at a time. Nodes renew their certificates by themselves, even expired ones.
        That includes the HTTPS certificate, unless you have installed your own.

        rotate-intermediate gives the meta nodes a new intermediate. Within a minute,
        all running nodes use it and reject the old one. Run it after removing a meta
        node whose identity may be in other hands. Then restart the nodes one by one,
        to close connections that are already open.

        """
    static let verbs = [
        "list", "create", "disable", "enable", "revoke", "rotate-links", "add-signer",
        "rotate-intermediate",
    ]
    static let flags = ["json", "sha256"]
    static let values = ["dir", "owner", "id"]
    static let lists = ["prefix"]

    private enum Verb {
        case list
        case create(OwnerID)
        case set(AccessKeyState, AccessKeyID)
        case revoke(String)
        case rotateLinks
        case rotateIntermediate
        case addSigner(file: String, id: String?, LinkKeyGrant)
    }

    private let verb: Verb
    private let directory: String
    private let isJSON: Bool

    init(_ options: ParsedOptions) throws {
        let name = options.operands[0]
        guard Self.verbs.contains(name) else {
            throw CommandError.unknownCommand(name, of: "key", Self.verbs + MasterKeyCommand.verbs)
        }
        self.directory = try options.clusterDirectory()
        self.isJSON = options.flag("json")
        if self.isJSON, name != "list", name != "create" {
            throw CommandError.option("json", requires: "list or create")
        }
        if name != "add-signer" {
            for option in ["owner", "id", "prefix", "sha256"] where options.isGiven(option) {
                throw CommandError.option(option, requires: "add-signer")
            }
        }
        self.verb = try Self.verb(name, options)
    }

    private static func verb(_ name: String, _ options: ParsedOptions) throws -> Verb {
        let words = options.operands.dropFirst()
        let simple: [String: Verb] = [
            "list": .list, "rotate-links": .rotateLinks, "rotate-intermediate": .rotateIntermediate,
        ]
        if let verb = simple[name] {
            guard words.isEmpty else { throw CommandError.usage("key \(name) takes no arguments") }
            return verb
        }
        guard let word = words.first, words.count == 1 else {
            let wanted = ["create": "OWNER", "add-signer": "FILE"][name] ?? "ID"
            throw CommandError.usage("key \(name) requires exactly one \(wanted)")
        }
        switch name {
        case "create": return .create(try Self.owner(word))
        case "revoke": return .revoke(word)
        case "add-signer":
            guard let owner = options.value("owner") else {
                throw CommandError.usage("missing option '--owner'")
            }
            let grant = LinkKeyGrant(
                owner: try Self.owner(owner), prefixes: options.repeated.map(\.value),
                onlySHA256: options.flag("sha256"))
            guard let grant else {
                throw CommandError.usage(
                    "invalid --prefix: expected a bucket or folder with a trailing slash, such "
                        + "as photos/2026/, at most \(CatalogLimits.linkKeyPrefixes) times")
            }
            return .addSigner(file: word, id: options.value("id"), grant)
        default:
            guard let id = AccessKeyID(word) else {
                throw CommandError.usage("invalid access key ID '\(word)'")
            }
            return .set(name == "disable" ? .disabled : .active, id)
        }
    }

    private static func owner(_ text: String) throws -> OwnerID {
        guard let owner = OwnerID(text) else {
            throw CommandError.usage(
                "invalid owner name: expected 1 to 64 printable ASCII characters without spaces")
        }
        return owner
    }

    func run(in environment: RealEnvironment) async throws {
        try await ClusterOperator.run(clusterDirectory: self.directory, in: environment) {
            cluster, identity in
            switch self.verb {
            case .list: self.report(try await cluster.keys())
            case .create(let owner):
                self.report(try await cluster.createAccessKey(for: owner), owner)
            case .set(let state, let id):
                try await cluster.set(state, of: id)
                OutputLine.write(
                    state == .active
                        ? "enabled access key \(id)"
                        : "disabled access key \(id); takes effect within a second")
            case .revoke(let id): Self.report(try await cluster.revokeKey(id), id)
            case .rotateLinks:
                let key = try await cluster.rotateLinkKey()
                OutputLine.write("created link signing key \(key.id); existing links remain valid")
            case .rotateIntermediate:
                let authority = try OperatorAuthority(cluster, root: identity.authority)
                for error in try await authority.rotateIntermediate() {
                    OutputLine.write("a meta node will have to fetch it from the others: \(error)")
                }
                OutputLine.write(
                    "installed a new intermediate; nodes reject the old one in a minute")
            case .addSigner(let file, let id, let grant):
                let key = try await self.publicKey(in: file, environment)
                let added = try await cluster.addSigner(key, id: id, grant: grant)
                OutputLine.write("added key pair \(added.id) for \(Self.scope(of: grant))")
            }
        }
    }

    private func publicKey(
        in file: String, _ environment: RealEnvironment
    ) async throws(OperatorError) -> SignerPublicKey {
        let files = environment.files
        let text: String
        do throws(FileError) {
            text = try await environment.blocking(.disk) { () throws(FileError) in
                String(decoding: try files.contents(of: file), as: UTF8.self)
            }
        } catch { throw .unreadable(path: file, "\(error)") }
        do throws(SignerKeyError) { return try SignerPublicKey(pem: text) } catch {
            let reason =
                switch error {
                case .isPrivate:
                    "expected a public key, but found a private key; extract the public key with "
                        + "openssl pkey -in \(file) -pubout"
                case .unreadable: "no PEM public key found"
                case .unsupportedType:
                    "unsupported key type: expected RSA with 2048 to 4096 bits, or ECDSA on P-256"
                }
            throw .unreadable(path: file, reason)
        }
    }
}

// MARK: - Output

extension KeyCommand {
    private struct Line: Encodable {
        let key: String
        let kind: String
        var owner: String?
        var state: String?
        var prefixes: [String]?
        var secret: String?
    }

    private func report(_ keys: ClusterOperator.Keys) {
        // The key with the highest number is the newest, and signs new links.
        let signing = keys.linkKeys.compactMap { UInt32($0.id) }.max().map(String.init)
        if self.isJSON {
            let lines =
                keys.accessKeys.map {
                    Line(
                        key: $0.id.text, kind: "access", owner: $0.owner.text, state: "\($0.state)")
                }
                + keys.linkKeys.map { key in
                    guard let grant = key.grant else {
                        return Line(
                            key: key.id, kind: "links",
                            state: key.id == signing ? "signing" : "verifying")
                    }
                    return Line(
                        key: key.id, kind: "signer", owner: grant.owner.text, state: "active",
                        prefixes: grant.prefixes)
                }
            Terminal.write(lines.map(JSONLine.text).joined(), to: .output)
            return
        }
        for key in keys.accessKeys {
            OutputLine.write("\(key.id)  access key of \(key.owner), \(key.state)")
        }
        for key in keys.linkKeys {
            if let grant = key.grant {
                let hash = grant.onlySHA256 ? ", SHA-256 only" : ""
                OutputLine.write("\(key.id)  CloudFront signer for \(Self.scope(of: grant))\(hash)")
            } else {
                OutputLine.write(
                    "\(key.id)  link signing key, "
                        + (key.id == signing ? "current" : "verification only"))
            }
        }
    }

    private func report(_ made: (id: AccessKeyID, secret: String), _ owner: OwnerID) {
        if self.isJSON {
            let line = Line(
                key: made.id.text, kind: "access", owner: owner.text, secret: made.secret)
            Terminal.write(JSONLine.text(line), to: .output)
        } else {
            OutputLine.write(
                "export HOLDFAST_KEY='\(made.id)' HOLDFAST_SECRET='\(made.secret)'\n"
                    + "export AWS_ACCESS_KEY_ID='\(made.id)' AWS_SECRET_ACCESS_KEY='\(made.secret)'"
            )
        }
    }

    private static func report(_ revoked: ClusterOperator.Revoked, _ id: String) {
        switch revoked {
        case .accessKey(let owner):
            OutputLine.write("revoked access key \(id) of \(owner); takes effect within a second")
        case .linkKey:
            OutputLine.write(
                "revoked link signing key \(id); its links stop working within 5 seconds")
        case .signer(let owner):
            OutputLine.write("revoked key pair \(id) of \(owner)")
        }
    }

    private static func scope(of grant: LinkKeyGrant) -> String {
        grant.prefixes.isEmpty
            ? "all buckets of \(grant.owner)"
            : "\(grant.prefixes.joined(separator: " ")) of \(grant.owner)"
    }

}
