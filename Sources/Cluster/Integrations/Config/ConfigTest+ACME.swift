import ACME
import Catalog
import ClusterClient
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import MetaNode
import Primitives

/// Tests the ACME settings with which the cluster orders its TLS certificate.
///
/// It sends no request that counts against the rate limits of the certificate authority (CA).
extension ConfigTest {
    private static let maxProbedAddresses = 4
    private static let probeTimeout: Duration = .seconds(3)
    private static let directoryTimeout: Duration = .seconds(7)

    static func acme(_ test: ConfigTest) async throws -> [ConfigFinding] {
        let target = ACMETarget(test.settings.values)
        guard !target.host.isEmpty else { return [.problem("Set a host name first")] }
        let state = try await test.meta.cluster.acmeState(deadline: test.deadline)
        var findings = [await test.checkDirectory(target.directory)]
        findings += try await test.checkPort80(of: target.host)
        if let certificate = state.certificate {
            findings.append(
                .ok(
                    "The certificate for \(certificate.target.host) expires at "
                        + "\(ISOTime.textInSeconds(certificate.expiry)). Its renewal is due at "
                        + ISOTime.textInSeconds(certificate.renewal)))
        }
        return findings + (state.problem.map { [.problem("At the last attempt, \($0)")] } ?? [])
    }

    private func checkDirectory(_ url: String) async -> ConfigFinding {
        do {
            let client = try await ACMEClient(
                directory: url, outbound: self.settings.outbound,
                deadline: self.meta.environment.now + Self.directoryTimeout)
            let terms = client.termsOfService.map { ". Its terms of service are at \($0)" }
            return .ok("The certificate authority responds" + (terms ?? ""))
        } catch { return .problem("\(error)") }
    }

    /// Asks each of the name's addresses, because the CA may use any.
    private func checkPort80(of host: String) async throws -> [ConfigFinding] {
        let row = try await self.meta.cluster.query(
            ClusterQuery(), in: .system, freshness: .linearizable, deadline: self.deadline)
        guard let probe = row.found.map({ ACMEChallenge.probe(of: $0.id) }),
            let url = HTTPURL("http://" + host + ACMEChallenge.pathPrefix + probe.token)
        else { return [.problem("The cluster hasn't started yet")] }
        // Unlike any other call, this one is meant to reach a node.
        let anyAddress = self.outbound(
            OutboundPolicy(allowed: self.settings.outbound.policy.allowed))
        let addresses: [SocketAddress]
        do throws(OutboundError) {
            addresses = try await anyAddress.addresses(
                of: SocketAddress(host: host, port: 80), deadline: self.deadline)
        } catch .forbidden {
            let text =
                "\(host) has only private addresses here, which a public CA can't reach. To test "
                + "them anyway, the operator can run: holdfast config set network allow+=\(host):80"
            return [.problem(text)]
        } catch { return [.problem("\(error)")] }
        var findings: [ConfigFinding] = []
        for address in addresses.prefix(Self.maxProbedAddresses) {
            let oneAddress = self.outbound(
                OutboundPolicy(allowed: [address], nodeHosts: addresses.map(\.host)))
            let response = try? await oneAddress.send(
                .get, url, maxResponseBytes: 64 << 10,
                deadline: min(self.deadline, self.meta.environment.now + Self.probeTimeout))
            findings.append(
                Self.finding(response, at: "Port 80 of \(host) (\(address.host))", probe.answer))
        }
        return findings
    }

    private static func finding(
        _ response: OutboundClient.Response?, at port: String, _ expected: String
    ) -> ConfigFinding {
        guard let response else {
            return .problem(
                "\(port) doesn't respond. Check --http-listen, the firewall and port forwarding. "
                    + "Some routers forward only connections from outside")
        }
        if response.body.elementsEqual(expected.utf8) { return .ok("\(port) reaches an edge") }
        return .problem(
            "\(port) responds with status \(response.status.rawValue), but not as an edge of this "
                + "cluster. A proxy must pass \(ACMEChallenge.pathPrefix) on")
    }

    private func outbound(_ policy: OutboundPolicy) -> OutboundClient {
        OutboundClient(
            self.settings.outbound.network, policy: policy, in: self.meta.environment,
            loop: self.meta.loop)
    }
}
