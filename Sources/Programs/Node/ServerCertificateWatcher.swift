import Cryptography
import IORuntime
import Telemetry

/// Polls the files of the server certificate, so that a renewal needs no restart or signal.
struct ServerCertificateWatcher {
    let location: ServerCertificateFiles
    let certificate: ServerCertificate
    let environment: any Environment
    let logger: Logger

    private static let interval: Duration = .seconds(5)

    /// Renames the files of an earlier release. A failure is logged and doesn't stop the node.
    func migrate() async {
        let files = self.environment.files
        do throws(FileError) {
            let isChanged = try await self.environment.blocking(.disk) { () throws(FileError) in
                try self.location.migrate(files)
            }
            if isChanged {
                self.logger.info("renamed the HTTPS certificate files to server.pem and server.key")
            }
        } catch {
            self.logger.warning(
                "cannot rename the HTTPS certificate files to server.pem and server.key",
                ["reason": "\(error)"])
        }
    }

    /// Polls until the loop shuts down. Each problem is logged once, not at every poll.
    func run(on loop: any EventLoop) async {
        var last: String?
        while true {
            do { try await loop.sleep(for: Self.interval) } catch { return }
            let problem = await self.reload()
            if let problem, problem != last {
                self.logger.error("cannot reload the HTTPS certificate", ["reason": problem])
            }
            last = problem
        }
    }

    /// Installs the certificate from the files, and returns what is wrong with them, if anything.
    ///
    /// During a renewal, the certificate and the key briefly don't match. The old pair stays in
    /// use.
    private func reload() async -> String? {
        let files = self.environment.files
        let (pair, ignored): (CertifiedKey, [String])
        do throws(FileError) {
            (pair, ignored) = try await self.environment.blocking(.disk) { () throws(FileError) in
                (try self.location.read(files), try self.location.ignored(files))
            }
        } catch { return "\(error)" }
        do throws(CertificateError) {
            if try self.certificate.replace(with: pair) {
                self.logger.info("reloaded the HTTPS certificate")
            }
        } catch { return "\(error)" }
        guard !ignored.isEmpty else { return nil }
        return "ignoring \(ignored.joined(separator: " and ")); install renewals as server.pem and "
            + "server.key"
    }
}
