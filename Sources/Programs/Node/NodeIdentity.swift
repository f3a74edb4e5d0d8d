import Catalog
import Cryptography
import IORuntime
import Primitives
import Wire

/// A node's configuration, certificates and keys, as `holdfast init` writes them to its identity
/// directory. That directory is separate from the data, so that lost data can be detected.
///
/// - `node.conf`: see `NodeConfiguration`.
/// - `ca.pem`: the certificate of the cluster's certificate authority.
/// - `node.pem`, `node.key`: authenticate the node to its peers.
/// - `server.pem`, `server.key`: authenticate the HTTPS listener to clients.
/// - `intermediate.pem`: the certificate and key that certify nodes. Only on meta nodes.
/// - `master.keys`: see `MasterKeyRing`. Only on meta nodes.
/// - `bootstrap`, `administrator`: the cluster's initial state and first user. Only on the initial
///   voters.
///
/// The node adds these files itself:
///
/// - `begun`: records that the node has data; see `DataDirectory`.
/// - `damaged`: see `DiskFailureRecord`.
/// - `nodes`: see `KnownNodes`.
/// - `running.conf`: `node.conf` with the settings of the last start applied.
@Memberwise package struct NodeIdentity: Sendable {
    package var configuration: NodeConfiguration
    package let authority: String
    package let node: CertifiedKey
    package let server: CertifiedKey
    package private(set) var intermediate: CertificateAuthority?
    package let masterKeys: MasterKeyRing?
    package let bootstrap: Bootstrap?
    package private(set) var administrator: CreateUser?
}

extension NodeIdentity {
    /// Writes the identity directory durably. Blocks.
    ///
    /// - Throws: `FileError` if a file operation fails.
    package func write(
        into directory: String, _ files: any FileSystem
    ) throws(FileError) {
        try files.makeDirectoryDurably(directory)
        var contents: [(String, [UInt8])] = [
            (File.authority, Array(self.authority.utf8)),
            (File.nodeCertificate, Array(self.node.certificatePEM.utf8)),
            (File.nodeKey, Array(self.node.keyPEM.utf8)),
            (File.serverCertificate, Array(self.server.certificatePEM.utf8)),
            (File.serverKey, Array(self.server.keyPEM.utf8)),
        ]
        if let intermediate = self.intermediate {
            contents.append((File.intermediate, Array(intermediate.text.utf8)))
        }
        if let masterKeys = self.masterKeys {
            contents.append((File.masterKeys, Array(masterKeys.text.utf8)))
        }
        if let bootstrap = self.bootstrap {
            contents.append((File.bootstrap, bootstrap.encoded))
        }
        if let administrator = self.administrator {
            contents.append((File.administrator, administrator.encoded))
        }
        // Written last, so that an incomplete identity has no configuration and is rejected.
        contents.append((File.configuration, Array(self.configuration.text.utf8)))
        for (name, bytes) in contents {
            try files.replace(directory + "/" + name, with: bytes)
        }
    }

    /// The names of the files in an identity directory.
    package enum File {
        package static let configuration = "node.conf"
        package static let authority = "ca.pem"
        package static let nodeCertificate = "node.pem"
        package static let nodeKey = "node.key"
        package static let serverCertificate = "server.pem"
        package static let serverKey = "server.key"
        package static let intermediate = "intermediate.pem"
        package static let masterKeys = "master.keys"
        package static let bootstrap = "bootstrap"
        package static let administrator = "administrator"
        package static let begun = "begun"
        package static let damaged = "damaged"
        package static let nodes = "nodes"
        package static let running = "running.conf"
    }

    /// Reads an identity directory without changing it. Blocks.
    ///
    /// - Throws: `NodeError.identity` if a required file is missing or malformed.
    package static func read(
        _ directory: String, _ files: any FileSystem
    ) throws(NodeError) -> NodeIdentity {
        func text(_ name: String) throws(NodeError) -> String {
            let path = directory + "/" + name
            let bytes: [UInt8]
            do throws(FileError) { bytes = try files.contents(of: path) } catch {
                throw .identity(path: path, reason: "\(error)")
            }
            guard let text = String(validating: bytes, as: UTF8.self) else {
                throw .identity(path: path, reason: "not valid UTF-8")
            }
            return text
        }
        let written = try text(File.configuration)
        let configuration: NodeConfiguration
        do throws(NodeConfiguration.Failure) {
            configuration = try NodeConfiguration(text: written)
        } catch {
            let path = directory + "/" + File.configuration
            throw .identity(path: path, reason: "\(error)")
        }
        var masterKeys: MasterKeyRing?
        var bootstrap: Bootstrap?
        var administrator: CreateUser?
        if configuration.roles.contains(.meta) {
            masterKeys = try Self.masterKeys(try text(File.masterKeys), directory)
            if configuration.voters.contains(configuration.node) {
                bootstrap = try Self.message(File.bootstrap, directory, files)
                administrator = try Self.message(File.administrator, directory, files)
            }
        }
        return NodeIdentity(
            configuration: configuration, authority: try text(File.authority),
            node: CertifiedKey(
                certificatePEM: try text(File.nodeCertificate), keyPEM: try text(File.nodeKey)),
            server: CertifiedKey(
                certificatePEM: try text(File.serverCertificate),
                keyPEM: try text(File.serverKey)),
            intermediate: try Self.intermediate(directory, files),
            masterKeys: masterKeys, bootstrap: bootstrap, administrator: administrator)
    }

    /// Reads `server.pem` and `server.key`, which the operator may replace at any time. Blocks.
    static func readServerPair(
        _ directory: String, _ files: any FileSystem
    ) throws(FileError) -> CertifiedKey {
        func text(_ name: String) throws(FileError) -> String {
            String(decoding: try files.contents(of: directory + "/" + name), as: UTF8.self)
        }
        return CertifiedKey(
            certificatePEM: try text(File.serverCertificate), keyPEM: try text(File.serverKey))
    }

    /// Returns `nil` if there is no such file.
    private static func intermediate(
        _ directory: String, _ files: any FileSystem
    ) throws(NodeError) -> CertificateAuthority? {
        let path = directory + "/" + File.intermediate
        do {
            guard try files.status(path) != nil else { return nil }
            return try CertificateAuthority(
                text: String(decoding: try files.contents(of: path), as: UTF8.self))
        } catch { throw .identity(path: path, reason: "\(error)") }
    }

    private static func masterKeys(
        _ text: String, _ directory: String
    ) throws(NodeError) -> MasterKeyRing {
        do throws(MasterKeyRing.Failure) { return try MasterKeyRing(text: text) } catch {
            throw .identity(path: directory + "/" + File.masterKeys, reason: "\(error)")
        }
    }

    private static func message<Message: WireMessage>(
        _ name: String, _ directory: String, _ files: any FileSystem
    ) throws(NodeError) -> Message {
        let path = directory + "/" + name
        let bytes: [UInt8]
        do throws(FileError) { bytes = try files.contents(of: path) } catch {
            throw .identity(path: path, reason: "\(error)")
        }
        do throws(FormatError) { return try Message(decoding: bytes) } catch {
            throw .identity(path: path, reason: "\(error)")
        }
    }
}
