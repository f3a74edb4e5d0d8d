import Cryptography
import IORuntime
import Telemetry

/// Polls the files of the server certificate, so that a renewal needs no restart or signal.
struct ServerCertificateWatcher {
    let directory: String
    let certificate: ServerCertificate
    let environment: any Environment
    let logger: Logger

    private static let interval: Duration = .seconds(5)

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
        do {
            let pair = try await self.environment.withFiles {
                try NodeIdentity.readServerPair(self.directory, $0)
            }
            if try self.certificate.replace(with: pair) {
                self.logger.info("reloaded the HTTPS certificate")
            }
        } catch { return "\(error)" }
        return nil
    }
}
