import Catalog
import ClusterClient
import Cryptography
import FileClient
import Formats
import HTTPTransport
import IORuntime
import MetaNode
import Primitives
import Signing

/// Where backups are kept: a directory, or `s3://BUCKET/PREFIX`.
package struct RepositoryLocation: Sendable {
    /// The variable for each field of `ConfigSection.backup`.
    private static let fields = [
        "endpoint": "AWS_ENDPOINT_URL", "region": "AWS_REGION", "ca_bundle": "AWS_CA_BUNDLE",
        "access_key": "AWS_ACCESS_KEY_ID", "secret_key": "AWS_SECRET_ACCESS_KEY",
    ]

    package let text: String
    private var variables: [String: String] = [:]
    private let bucket: S3Storage.Bucket?
    /// The file with the CA certificates of the S3 endpoint, or `nil` for the system's.
    private let authoritiesPath: String?
    /// These belong to the machine, so they aren't stored with a destination.
    private var proxies: ProxySettings

    /// - Parameter variables: The environment variables. For S3, those of the AWS command line give
    ///   the credentials, the endpoint and the forward proxy.
    /// - Throws: `BackupError.storage` if the URL or a variable is invalid or missing.
    package init(_ text: String, variables: [String: String]) throws {
        func variable(_ name: String) -> String? {
            variables[name].flatMap { $0.isEmpty ? nil : $0 }
        }
        self.text = text
        self.proxies = ProxySettings(ofProcess: variables)
        self.authoritiesPath = variable("AWS_CA_BUNDLE")
        let parts = text.splitBytes(separator: "/", omittingEmptySubsequences: false)
        guard parts.count > 2, parts[0].hasSuffix(":"), parts[1].isEmpty else {
            guard !text.isEmpty else {
                throw BackupError.storage("the directory for backups is not named")
            }
            self.bucket = nil
            return
        }
        guard parts[0] == "s3:", !parts[2].isEmpty else {
            throw BackupError.storage(
                "invalid location '\(text)': expected a directory or s3://BUCKET/PREFIX")
        }
        guard let key = variable("AWS_ACCESS_KEY_ID"),
            let secret = variable("AWS_SECRET_ACCESS_KEY")
        else {
            throw BackupError.storage("\(text) needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
        }
        let region = variable("AWS_REGION") ?? variable("AWS_DEFAULT_REGION") ?? "us-east-1"
        let named = variable("AWS_ENDPOINT_URL_S3") ?? variable("AWS_ENDPOINT_URL")
        let url = named ?? "https://s3.\(region).amazonaws.com"
        guard let endpoint = EdgeAddress(url) else {
            throw BackupError.storage(
                "AWS_ENDPOINT_URL: invalid value '\(url)': expected https://HOST[:PORT]")
        }
        self.bucket = S3Storage.Bucket(
            endpoint: endpoint, name: String(parts[2]),
            prefix: parts[3...].filter { !$0.isEmpty }.map { $0 + "/" }.joined(), region: region,
            signer: SigV4Signer(
                accessKey: key, secret: secret, region: region, primitives: OpenSSLPrimitives()),
            sessionToken: variable("AWS_SESSION_TOKEN"))
        self.variables = [
            "AWS_ENDPOINT_URL": named, "AWS_REGION": region, "AWS_ACCESS_KEY_ID": key,
            "AWS_SECRET_ACCESS_KEY": secret,
            "AWS_CA_BUNDLE": self.authoritiesPath.map(DirectoryStorage.absolute),
        ].compactMapValues(\.self)
    }

    package var isDirectory: Bool { self.bucket == nil }

    /// Returns the fields of `ConfigSection.backup` that make a node reach the same place.
    ///
    /// - Throws: `BackupError.storage` if the credentials are temporary.
    package func configuration() throws -> [String: String] {
        guard self.bucket?.sessionToken == nil else {
            throw BackupError.storage("a schedule needs an access key without AWS_SESSION_TOKEN")
        }
        return Self.fields.mapValues { self.variables[$0] ?? "" }.merging(
            ["to": self.isDirectory ? DirectoryStorage.absolute(self.text) : self.text]) { $1 }
    }

    /// Reads the destination that `holdfast backup init` has stored, if any, with its interval.
    ///
    /// - Throws: `BackupError.cluster`, or `UnwrapError` if the master keys are incomplete.
    package static func configured(
        in cluster: ClusterClient, _ masterKeys: MasterKeyRing, proxies: ProxySettings
    ) async throws -> (location: RepositoryLocation, interval: Duration)? {
        let deadline = cluster.environment.now + ActiveHold.callTimeout
        var values = try await BackupError.mapping {
            try await cluster.config(deadline: deadline)[.backup]
        }
        guard !values["to"].isEmpty else { return nil }
        values = try await BackupError.mapping {
            try await cluster.configWithSecrets(deadline: deadline)[.backup]
        }
        var variables = Dictionary(uniqueKeysWithValues: Self.fields.map { ($1, values[$0]) })
        let context = MetaSecrets.Context.of(.config(values.section.name))
        variables["AWS_SECRET_ACCESS_KEY"] = try values.row.wrappedSecret.map {
            String(repairing: try masterKeys.unwrap($0, context: context))
        }
        var location = try RepositoryLocation(values["to"], variables: variables)
        location.proxies = proxies
        return (location, .seconds(values.number("interval_seconds") ?? 0))
    }

    /// Throws `BackupError.insideNode` if the path is within one of `directories`.
    ///
    /// It compares only names, since a hung mount must not block a node's start. Each backup also
    /// follows links.
    package func requireOutside(_ directories: [String]) throws {
        guard self.bucket == nil else { return }
        let path = DirectoryStorage.absolute(self.text) + "/"
        // `/data/../backups` begins with `/data/` but isn't in it. Leave such a path to the backup.
        guard !path.splitBytes(separator: "/").map({ String($0) }).contains("..") else { return }
        for directory in directories where !directory.isEmpty {
            guard path.hasBytePrefix(DirectoryStorage.absolute(directory) + "/") else { continue }
            throw BackupError.insideNode(directory: directory)
        }
    }

    /// Returns the storage, which only tasks of the environment's first loop may use.
    ///
    /// - Parameter time: Makes reads see a versioned bucket as it was then.
    /// - Throws: `BackupError.storage` if the CA certificates can't be read.
    package func storage(
        _ environment: any Environment, asOf time: Timestamp? = nil
    ) async throws -> any RepositoryStorage {
        guard let bucket = self.bucket else {
            guard time == nil else {
                throw BackupError.storage("--as-of needs a versioned S3 bucket")
            }
            return DirectoryStorage(self.text, environment: environment)
        }
        var security: TLSChannelSecurity?
        if bucket.endpoint.isSecure {
            let (path, files) = (self.authoritiesPath, environment.files)
            do {
                security = try await environment.blocking(.disk) {
                    () throws -> TLSChannelSecurity in
                    let text = try path.map {
                        try TypedText.text(of: files.contents(of: $0), mayGuess: true)
                    }
                    return try .https(trust: text.map { .authorities($0) } ?? .system)
                }
            } catch { throw BackupError.storage("AWS_CA_BUNDLE: \(error)") }
        }
        let storage = S3Storage(
            bucket, location: self.text, security: security, proxies: self.proxies,
            environment: environment)
        guard let time else { return storage }
        return PastS3Storage(storage, asOf: time)
    }
}
