import Catalog
import Cryptography
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast key`: access keys and keys of links. Needs the cluster's authority.
struct KeyCommand {
    static let subcommand = Subcommand(
        name: "key", summary: "create, list, disable and revoke keys",
        help: """
            holdfast key list --dir DIR [--json]
            holdfast key create OWNER --dir DIR [--json]
            holdfast key disable|enable|revoke ID --dir DIR
            holdfast key rotate-links --dir DIR
            holdfast key add-signer FILE --owner OWNER --dir DIR  (holdfast help signers)
            holdfast key list-master|rotate-master|drop-master … (holdfast help master-keys)

            Manages the keys of a running cluster. DIR, or HOLDFAST_DIR, is the directory
            that holdfast init made.

            list          shows every key with its owner and state
            create        makes an access key for OWNER. It gives full access to the buckets
                          of that owner and to no others. The secret is shown only once
            disable       makes every edge refuse an access key within a second; enable
                          allows it again
            revoke        removes a key permanently. If it signs links, they stop working
                          within 5 s
            rotate-links  makes a new key pair for signing links. Older links keep working
                          until their key is revoked

            """,
        verbs: KeyCommand.verbs + MasterKeyCommand.verbs,
        parser: OptionParser(
            flags: KeyCommand.flags, values: KeyCommand.values + MasterKeyCommand.values,
            lists: KeyCommand.lists, operands: 1...100, operandName: "list|create|revoke|…"),
        run: { options, environment async throws(CommandError) in
            if MasterKeyCommand.verbs.contains(options.operands[0]) {
                for name in KeyCommand.flags + KeyCommand.values + KeyCommand.lists
                where options.isGiven(name) {
                    throw .usage("--\(name) does not belong to \(options.operands[0])")
                }
                try await MasterKeyCommand(options).run(in: environment)
            } else {
                for name in MasterKeyCommand.values where options.isGiven(name) {
                    throw .usage("--\(name) belongs to drop-master")
                }
                try await KeyCommand(options).run(in: environment)
            }
            return 0
        })

    static let signerHelp = """
        holdfast key add-signer FILE --owner OWNER --dir DIR [--id ID] [--prefix NAME/]…
                                     [--sha256]

        Lets your application sign URLs and cookies for /BUCKET/KEY as it does for
        Amazon CloudFront. FILE contains the public key in PEM, RSA of 2048 to 4096 bits
        or ECDSA on P-256:

          openssl genrsa -out private.pem 2048
          openssl pkey -in private.pem -pubout -out public.pem

        To sign, the application needs the private key, the ID that this command prints,
        and the URL that the client will open, host included. Signed URLs allow GET and
        HEAD in the buckets of OWNER. holdfast link revoke URL revokes one of them,
        holdfast key revoke ID all.

          --owner OWNER   the owner of the buckets, as shown by holdfast key list
          --id ID         an ID that you use already, such as K2JCJMDEHXQW5F
          --prefix NAME/  allow only names that begin with NAME/, such as photos/ or
                          photos/2026/; can be repeated
          --sha256        refuse signatures with SHA-1, the default of most signers

        """
    static let verbs = [
        "list", "create", "disable", "enable", "revoke", "rotate-links", "add-signer",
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
        case addSigner(file: String, id: String?, LinkKeyGrant)
    }

    private let verb: Verb
    private let directory: String
    private let isJSON: Bool

    init(_ options: ParsedOptions) throws(CommandError) {
        let name = options.operands[0]
        guard Self.verbs.contains(name) else {
            let verbs = (Self.verbs + MasterKeyCommand.verbs).joined(separator: ", ")
            throw .usage("key \(name): there are \(verbs)")
        }
        do throws(SettingsError) {
            let sources = SettingSources(
                options: options, variables: ProgramEnvironment.variables)
            self.directory = try sources.require("dir").value
        } catch { throw .settings(error) }
        self.isJSON = options.flag("json")
        if self.isJSON, name != "list", name != "create" {
            throw .usage("--json belongs to list and create")
        }
        if name != "add-signer" {
            for option in ["owner", "id", "prefix", "sha256"] where options.isGiven(option) {
                throw .usage("--\(option) belongs to add-signer")
            }
        }
        self.verb = try Self.verb(name, options)
    }

    private static func verb(
        _ name: String, _ options: ParsedOptions
    ) throws(CommandError) -> Verb {
        let words = options.operands.dropFirst()
        if name == "list" || name == "rotate-links" {
            guard words.isEmpty else { throw .usage("key \(name) takes no more words") }
            return name == "list" ? .list : .rotateLinks
        }
        guard let word = words.first, words.count == 1 else {
            let wanted = ["create": "OWNER", "add-signer": "FILE"][name] ?? "ID"
            throw .usage("key \(name) takes one \(wanted)")
        }
        switch name {
        case "create": return .create(try Self.owner(word))
        case "revoke": return .revoke(word)
        case "add-signer":
            guard let owner = options.value("owner") else {
                throw .usage("add-signer needs --owner: whose buckets the signer opens")
            }
            let grant = LinkKeyGrant(
                owner: try Self.owner(owner), prefixes: options.repeated.map(\.value),
                onlySHA256: options.flag("sha256"))
            guard let grant else {
                throw .usage(
                    "--prefix is a bucket and a slash, or a folder in one: photos/2026/; at most "
                        + "\(CatalogLimits.linkKeyPrefixes) of them")
            }
            return .addSigner(file: word, id: options.value("id"), grant)
        default:
            guard let id = AccessKeyID(word) else { throw .usage("\(word) is no access key") }
            return .set(name == "disable" ? .disabled : .active, id)
        }
    }

    private static func owner(_ text: String) throws(CommandError) -> OwnerID {
        guard let owner = OwnerID(text) else {
            throw .usage("an owner's name is 1 to 64 visible ASCII characters, without blanks")
        }
        return owner
    }

    func run(in environment: RealEnvironment) async throws(CommandError) {
        let (directory, files, now) = (self.directory, environment.files, environment.wallClock)
        do throws(OperatorError) {
            let identity = try await environment.blocking(.disk) {
                () throws(OperatorError) -> OperatorIdentity in
                try OperatorIdentity(clusterDirectory: directory, now: now, files)
            }
            let cluster = try ClusterOperator(identity, in: environment)
            switch self.verb {
            case .list: self.tell(try await cluster.keys())
            case .create(let owner): self.tell(try await cluster.createAccessKey(for: owner), owner)
            case .set(let state, let id):
                try await cluster.set(state, of: id)
                Self.say(
                    state == .active
                        ? "access key \(id) may be used again"
                        : "access key \(id) is disabled; a second later no edge honours it")
            case .revoke(let id): Self.tell(try await cluster.revokeKey(id), id)
            case .rotateLinks:
                let key = try await cluster.rotateLinkKey()
                Self.say("key \(key.id) signs links from now on; those of older keys still hold")
            case .addSigner(let file, let id, let grant):
                let key = try await self.publicKey(in: file, environment)
                let added = try await cluster.addSigner(key, id: id, grant: grant)
                Self.say("key pair \(added.id) opens \(Self.extent(of: grant))")
            }
        } catch { throw .failed("\(error)") }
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
                    "this is a private key, which the cluster must not have; its public half comes "
                        + "from openssl pkey -in \(file) -pubout"
                case .unreadable: "there is no public key in PEM in it"
                case .unfitKind: "it is neither RSA of 2048 to 4096 bits nor ECDSA on P-256"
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

    private func tell(_ keys: ClusterOperator.Keys) {
        // The newest key, which has the greatest number, signs links.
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
                            state: key.id == signing ? "signing" : "honoured")
                    }
                    return Line(
                        key: key.id, kind: "signer", owner: grant.owner.text, state: "honoured",
                        prefixes: grant.prefixes)
                }
            Terminal.write(lines.map(JSONLine.text).joined(), to: .output)
            return
        }
        for key in keys.accessKeys {
            Self.say("\(key.id)  access key of \(key.owner), \(key.state)")
        }
        for key in keys.linkKeys {
            if let grant = key.grant {
                let hash = grant.onlySHA256 ? ", by SHA-256 alone" : ""
                Self.say("\(key.id)  signer for CloudFront, opens \(Self.extent(of: grant))\(hash)")
            } else {
                Self.say(
                    "\(key.id)  key of links, "
                        + (key.id == signing ? "signs them now" : "its links still hold"))
            }
        }
    }

    private func tell(_ made: (id: AccessKeyID, secret: String), _ owner: OwnerID) {
        if self.isJSON {
            let line = Line(
                key: made.id.text, kind: "access", owner: owner.text, secret: made.secret)
            Terminal.write(JSONLine.text(line), to: .output)
        } else {
            Self.say(
                "export HOLDFAST_KEY='\(made.id)' HOLDFAST_SECRET='\(made.secret)'\n"
                    + "export AWS_ACCESS_KEY_ID='\(made.id)' AWS_SECRET_ACCESS_KEY='\(made.secret)'"
            )
        }
    }

    private static func tell(_ revoked: ClusterOperator.Revoked, _ id: String) {
        switch revoked {
        case .accessKey(let owner):
            Self.say("access key \(id) of \(owner) is gone; a second later no edge honours it")
        case .linkKey:
            Self.say("key \(id) is gone; 5 s later no edge honours a link that it has signed")
        case .signer(let owner):
            Self.say("key pair \(id) opens nothing of \(owner) any more")
        }
    }

    private static func extent(of grant: LinkKeyGrant) -> String {
        grant.prefixes.isEmpty
            ? "all buckets of \(grant.owner)"
            : "\(grant.prefixes.joined(separator: " ")) of \(grant.owner)"
    }

    private static func say(_ text: String) { Terminal.write(text + "\n", to: .output) }
}
