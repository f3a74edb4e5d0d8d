import IORuntime
import Primitives
import Wire

/// Files of an identity directory, on their way from a member to another node. All methods block.
@Wire package struct IdentityFiles: WireMessage, Equatable {
    /// The contents by their paths in the directory.
    @Limit(64, 255, EnrollmentExchange.responseLimitBytes) var contents: [String: [UInt8]]
}

extension IdentityFiles {
    private typealias Name = NodeIdentity.File

    static let rootCertificate = "authority/ca.pem"
    static let rootKey = "authority/ca.key"
    /// The key is written last, so a node that has it has both.
    static let authority: [String] = [Self.rootCertificate, Self.rootKey]
    /// What a member needs to give a founder its identity, and the operator's variables.
    private static let founding: [String] = [
        Name.founders, Name.bootstrap, Name.administrator, Name.buckets, ShellVariables.fileName,
    ]
    /// What every new node gets a copy of, as far as the member has it.
    static let shared: [String] =
        [Name.authority, Name.intermediate, Name.masterKeys] + Self.authority + Self.founding
    /// `node.conf` is last, because it is the commit point.
    private static let individual: [String] = [
        NewCluster.passwordFile, Name.nodeCertificate, Name.nodeKey, Name.serverCertificate,
        Name.serverKey, Name.configuration,
    ]

    subscript(text name: String) -> String? {
        get { self.contents[name].map { String(repairing: $0) } }
        set { self.contents[name] = newValue.map { Array($0.utf8) } }
    }

    /// Reads those of the named files that exist.
    static func read(_ names: [String], in directory: String, _ files: any FileSystem) throws
        -> IdentityFiles
    {
        var contents: [String: [UInt8]] = [:]
        for name in names where try files.exists(directory + "/" + name) {
            contents[name] = try files.contents(of: directory + "/" + name)
        }
        return IdentityFiles(contents: contents)
    }

    /// Writes the named files durably and in order, and ignores all others.
    func write(_ names: [String], into directory: String, _ files: any FileSystem) throws {
        if self.contents[Self.rootCertificate] != nil {
            try files.makeDirectoryDurably(directory + "/authority")
        }
        for name in names {
            guard let bytes = self.contents[name] else { continue }
            try files.replace(directory + "/" + name, with: bytes)
        }
    }

    /// Replaces the identity in a directory.
    func install(into directory: String, _ files: any FileSystem) throws {
        try Self.clear(directory, files)
        // This cluster's root key stays, since it may be the only copy.
        let root = try files.textIfExists(directory + "/" + Self.rootCertificate)
        if root != self[text: Name.authority] { try files.removeTree(directory + "/authority") }
        try self.write(Self.shared + Self.individual, into: directory, files)
    }

    /// Removes what an interrupted attempt or a former node has left, and a new identity may not
    /// overwrite.
    static func clear(_ directory: String, _ files: any FileSystem) throws {
        // `node.conf` goes first: with it but without `begun`, the former node would vote again.
        let names: [String] = [
            Name.configuration, Name.begun, Name.damaged, Name.nodes, Name.addresses, Name.running,
            Name.nameConflict, Name.formerNames, NewCluster.passwordFile,
        ]
        try Self.remove(names + Self.founding, from: directory, files)
    }

    /// Removes those of the named files that exist, durably and in order.
    static func remove(_ names: [String], from directory: String, _ files: any FileSystem) throws {
        for name in names where try files.exists(directory + "/" + name) {
            try files.remove(directory + "/" + name)
            try files.syncDirectory(directory)
        }
    }
}
