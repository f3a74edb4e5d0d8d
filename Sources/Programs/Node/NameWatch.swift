import IORuntime
import Primitives
import Telemetry

/// Keeps the IP addresses of the nodes' names current, saves them for a restart without a name
/// server, and logs slow and failing lookups.
///
/// The file has one name per line: `n2.example.com 10.0.0.2 fd00::2`. It needs no checksum, because
/// a wrong address fails the handshake.
struct NameWatch: Sendable {
    let startup: NodeStartup

    private static let period: Duration = .seconds(1)

    /// Loads the addresses that the node of an identity directory has saved. Blocks.
    static func restore(from directory: String, in environment: any Environment) {
        let text: String?
        do { text = try environment.files.textIfExists(Self.path(directory)) } catch {
            // The name server still knows them.
            return
        }
        for line in (text ?? "").splitBytes(separator: "\n") {
            let words = line.splitBytes(separator: " ").map { String($0) }
            guard let name = words.first else { continue }
            let hosts: [String] = words.dropFirst().filter {
                SocketAddress(host: $0, port: 0).isNumeric
            }
            environment.names.restore(hosts, of: name)
        }
    }

    private static func path(_ directory: String) -> String {
        directory + "/" + NodeIdentity.File.addresses
    }

    /// The host names of all nodes, sorted. A single node needs none.
    private var names: [String] {
        let addresses = self.startup.security.known.addresses(besides: self.startup.configuration)
        guard addresses.count > 1 else { return [] }
        return Set(addresses.values.filter { !$0.isNumeric }.map(\.host)).sorted()
    }

    /// A phrase for the status if lookups are slow, which may be why nodes are out of reach.
    var slowLookups: String? {
        let environment = self.startup.environment
        let slow = self.names.filter {
            environment.names.problem(of: $0, at: environment.now) == .slowLookup($0)
        }
        guard let first = slow.first else { return nil }
        let more = slow.count > 1 ? " and \(slow.count - 1) more" : ""
        return "node \(self.startup.configuration.node) has slow DNS lookups, of \(first)\(more)"
    }

    func start() { self.startup.loop.spawn { await self.run() } }

    private func run() async {
        let environment = self.startup.environment
        var reported: [String: StreamError] = [:]
        var (saved, turn) = ("", 0)
        while true {
            do { try await self.startup.loop.sleep(for: Self.period) } catch { return }
            let names = self.names
            guard !names.isEmpty else { continue }
            // A node that was never dialed may be needed after a restart. One name per period
            // leaves the resolver's threads to those that are needed now.
            turn = (turn + 1) % names.count
            environment.lookUp(names[turn], ifOlderThan: NameCache.answerLifetime)
            var text = ""
            for name in names {
                let hosts = environment.names.addresses(of: name).joined(separator: " ")
                if !hosts.isEmpty { text += "\(name) \(hosts)\n" }
                let problem = environment.names.problem(of: name, at: environment.now)
                if problem != reported[name] { self.log(problem, of: name, known: hosts) }
                reported[name] = problem
            }
            if text != saved, await self.save(text) { saved = text }
        }
    }

    private func log(_ problem: StreamError?, of name: String, known hosts: String) {
        let logger = self.startup.logger
        guard let problem else { return logger.info("name lookup recovered", ["name": name]) }
        let known: String = hosts.isEmpty ? "none" : hosts
        logger.warning(
            "name lookup is slow or failing",
            ["error": "\(problem)", "last_known": known, "hint": "Check DNS and /etc/resolv.conf."])
    }

    /// Returns whether the file was written. A failure pauses, so that it can't fill the log.
    private func save(_ text: String) async -> Bool {
        let path = Self.path(self.startup.options.identityDirectory)
        do {
            try await self.startup.environment.withFiles {
                try $0.replace(path, with: Array(text.utf8))
            }
            return true
        } catch {
            self.startup.logger.warning(
                "cannot save the nodes' IP addresses; retrying", ["reason": "\(error)"])
        }
        do { try await self.startup.loop.sleep(for: NameCache.answerLifetime) } catch {}
        return false
    }
}
