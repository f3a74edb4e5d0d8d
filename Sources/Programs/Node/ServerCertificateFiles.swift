import Cryptography
import IORuntime

/// Locates `server.pem` and `server.key` in an identity directory. All methods block.
///
/// Earlier releases used other names. Each file is looked up separately under both names, so a node
/// also starts if the directory is read-only or if a crash interrupted the migration.
package struct ServerCertificateFiles: Sendable {
    private let directory: String

    private static let legacyNames = [
        NodeIdentity.File.serverCertificate: "door.pem",  // legacy name
        NodeIdentity.File.serverKey: "door.key",  // legacy name
    ].sorted { $0.key < $1.key }

    package init(directory: String) {
        self.directory = directory
    }

    /// Returns `name`, or its legacy name if the file exists only under that one.
    func resolve(_ name: String, _ files: any FileSystem) throws(FileError) -> String {
        guard let legacy = Self.legacyNames.first(where: { $0.key == name })?.value,
            try !self.exists(name, files), try self.exists(legacy, files)
        else { return name }
        return legacy
    }

    func read(_ files: any FileSystem) throws(FileError) -> CertifiedKey {
        func text(_ name: String) throws(FileError) -> String {
            let path = self.path(try self.resolve(name, files))
            return String(decoding: try files.contents(of: path), as: UTF8.self)
        }
        return CertifiedKey(
            certificatePEM: try text(NodeIdentity.File.serverCertificate),
            keyPEM: try text(NodeIdentity.File.serverKey))
    }

    /// Durably renames files that have legacy names. Never overwrites a file.
    ///
    /// - Returns: Whether a file was renamed.
    /// - Throws: `FileError` if the directory can't be changed. The files stay readable.
    package func migrate(_ files: any FileSystem) throws(FileError) -> Bool {
        var isChanged = false
        for (name, legacy) in Self.legacyNames where try self.resolve(name, files) == legacy {
            try files.rename(self.path(legacy), to: self.path(name))
            isChanged = true
        }
        if isChanged { try files.syncDirectory(self.directory) }
        return isChanged
    }

    /// Returns the legacy files that are ignored because a file with the current name exists. They
    /// usually come from a renewal script that hasn't been updated.
    package func ignored(_ files: any FileSystem) throws(FileError) -> [String] {
        var ignored: [String] = []
        for (name, legacy) in Self.legacyNames {
            if try self.exists(legacy, files), try self.exists(name, files) {
                ignored.append(legacy)
            }
        }
        return ignored
    }

    private func path(_ name: String) -> String { self.directory + "/" + name }

    private func exists(_ name: String, _ files: any FileSystem) throws(FileError) -> Bool {
        try files.status(self.path(name)) != nil
    }
}
