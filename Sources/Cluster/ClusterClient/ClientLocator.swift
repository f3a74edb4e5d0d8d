import Catalog
import GeoIP
import IORuntime
import Primitives
import Signing
import Synchronization
import Telemetry

/// Tells an edge where its clients are, by the last valid version of the operator's GeoIP database.
package final class ClientLocator: Sendable {
    /// How often the file is checked for changes.
    package static let period: Duration = .seconds(2)
    /// How long a check may take before it is reported.
    private static let timeout: Duration = .seconds(30)
    /// When a rejected file is read again, although it seems unchanged.
    private static let retryDelay: Duration = .seconds(600)

    private struct State {
        var database: GeoIPDatabase?
        var origin: GeoLocation?
        var problem: String?
        /// When the check in progress began.
        var checkBegan: Instant?
    }

    private let state = Mutex(State())

    /// Whether a database has been loaded.
    var isLoaded: Bool { self.state.withLock { $0.database != nil } }

    /// Returns the locations of a client and of this edge, if both are known. It does no I/O.
    func locate(_ address: IPAddress) -> (client: GeoLocation, origin: GeoLocation)? {
        let state = self.state.withLock { $0 }
        guard let origin = state.origin, let client = state.database?.location(of: address) else {
            return nil
        }
        return (client, origin)
    }

    /// Returns why the file that is there now isn't in use.
    package func problem(at now: Instant) -> String? {
        let state = self.state.withLock { $0 }
        return now - (state.checkBegan ?? now) > Self.timeout
            ? "it is still loading; its disk may be hung" : state.problem
    }

    /// Loads a database whenever its file changes, until the task is cancelled.
    ///
    /// - Parameter origin: The location of this edge.
    package func follow(
        _ path: String, limitBytes: Int, from origin: GeoLocation?,
        in environment: any Environment, on loop: any EventLoop, logger: Logger
    ) async {
        guard let origin else { return self.report("--location is not set", logger) }
        self.state.withLock { $0.origin = origin }
        let files = environment.files
        var tried: FileStatus?
        var retry: Instant?
        while true {
            let now = loop.now
            self.state.withLock { $0.checkBegan = now }
            do {
                let status = try await environment.blocking(
                    .geoIP, throwing: { try files.status(path) })
                guard let status else { throw FileError.notFound(path: path) }
                if status != tried || retry.map({ $0 <= now }) == true {
                    tried = status
                    let database = try await environment.blocking(
                        .geoIP,
                        throwing: {
                            try GeoIPDatabase(
                                path, status: status, in: files, limitBytes: limitBytes)
                        })
                    self.install(database)
                    retry = nil
                    logger.info("loaded the GeoIP database", ["path": path])
                }
            } catch {
                // Finding damage again takes seconds, unlike failing to open the file.
                retry = error is GeoIPError ? now + Self.retryDelay : now
                self.report("\(error)", logger)
            }
            self.state.withLock { $0.checkBegan = nil }
            do { try await loop.sleep(for: Self.period) } catch { return }
        }
    }

    private func install(_ database: GeoIPDatabase) {
        // Unmapping the old copy takes milliseconds, for which requests must not wait at the lock.
        let old = self.state.withLock { $0.database }
        withExtendedLifetime(old) {
            self.state.withLock { state in
                state.database = database
                state.problem = nil
            }
        }
    }

    private func report(_ problem: String, _ logger: Logger) {
        guard self.state.withLock({ $0.problem }) != problem else { return }
        self.state.withLock { $0.problem = problem }
        logger.warning("cannot use the GeoIP database", ["reason": problem])
    }
}
