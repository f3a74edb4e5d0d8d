import FileClient
import HTTPSyntax
import HTTPTransport
import Health
import IORuntime
import Primitives
import SimulatedRuntime
import Testing

/// Answers `GET /status` with a fixed text.
private struct FixedStatus: HTTPResponder {
    let status: Status
    let text: String

    func respond(to request: HTTPRequest, _ exchange: HTTPExchange) async {
        let isStatus = request.head.path.elementsEqual("/status".utf8)
        do throws(HTTPExchangeError) {
            try await exchange.respond(
                OutgoingResponse(isStatus ? self.status : .notFound), body: Array(self.text.utf8))
        } catch {
            // The client has disconnected.
        }
    }
}

@Suite struct StatusClientTests {
    @Test func `every node is queried, and each kind of failure is distinguished`() {
        let good =
            #"{"node":7,"version":"1","ready":true,"links":[],"groups":[],"certificates":[],"#
            + #""hasInstalledCertificate":false,"spaceWarningPercent":85,"#
            + #""isBackupFailing":false,"lacksMasterKey":false,"hasLostChunks":false,"clones":[],"#
            + #""tenants":[]}"#
        let answers: [FixedStatus?] = [
            FixedStatus(status: .ok, text: good), FixedStatus(status: .ok, text: "<html>"),
            FixedStatus(status: .unavailable, text: good), nil,
        ]
        let simulator = Simulator(seed: 3)
        var addresses: [SocketAddress] = []
        for (index, result) in answers.enumerated() {
            let node = simulator.makeNode("n\(index)", host: "10.0.0.\(index + 1)")
            let address = SocketAddress(host: node.host, port: 9100)
            addresses.append(address)
            guard let result else { continue }
            let environment = node.environment
            environment.simulatedLoops[0].spawn {
                do throws(StreamError) {
                    _ = try await HTTPServer(environment, responder: result).start(on: address)
                } catch {
                    Issue.record(error)
                }
            }
        }
        let environment = simulator.makeNode("user", host: "10.0.0.99").environment
        let missing = simulator.makeNode("silent", host: "10.0.0.50")
        addresses.append(SocketAddress(host: missing.host, port: 9100))
        missing.powerCut()
        let results = addresses
        simulator.spawn("ask", on: environment.simulatedLoops[0]) {
            do { try await environment.loops[0].sleep(for: .seconds(1)) } catch { return }
            let start = environment.now
            let nodes = await StatusClient(environment, loop: environment.loops[0]).reports(
                at: results)
            var node: UInt32?
            var errors: [NodeStatusError] = []
            for result in nodes {
                switch result {
                case .success(let status): node = status.node
                case .failure(let failure): errors.append(failure)
                }
            }
            #expect(node == 7)
            #expect(errors == [.malformed, .refused(status: 503), .unreachable, .noAnswer])
            #expect(environment.now - start <= .seconds(6))
        }
        #expect(simulator.run(for: .seconds(60)).unfinished == [])
    }
}
