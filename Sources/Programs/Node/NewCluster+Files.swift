import Cryptography
import IORuntime

extension NewCluster {
    package static let passwordFile = "admin-password"

    /// Durably writes what only the operator needs. Blocks.
    ///
    /// - `authority/ca.pem`: the root certificate, which HTTPS clients trust.
    /// - `authority/ca.key`: the root's key, which authorizes operator commands.
    /// - `admin-password`: the password of the first user, if it was generated.
    /// - `env`: see `ShellVariables`. It is written last.
    ///
    /// - Parameter directory: An absolute path.
    package func writeOperatorFiles(
        password: String?, into directory: String, _ files: any FileSystem
    ) throws(FileError) {
        let authority = directory + "/authority"
        try files.makeDirectoryDurably(authority)
        try files.replace(authority + "/ca.key", with: Array(self.authority.pem.keyPEM.utf8))
        try files.replace(
            authority + "/ca.pem", with: Array(self.authority.pem.certificatePEM.utf8))
        let passwordPath = directory + "/" + Self.passwordFile
        if let password {
            try files.replace(passwordPath, with: Array("\(password)\n".utf8))
        } else if try files.exists(passwordPath) {
            // An interrupted attempt left it, and it would be printed as this cluster's.
            try files.remove(passwordPath)
        }
        let listeners = self.identities.map { ShellVariables.Listeners($0.configuration) }
        let variables = ShellVariables(of: self, listeners: listeners, directory: directory)
        try files.replace(ShellVariables.path(in: directory), with: Array(variables.text.utf8))
    }
}
