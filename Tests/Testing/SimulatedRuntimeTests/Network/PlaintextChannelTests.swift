import Cryptography
import IORuntime
import Primitives
import SimulatedRuntime
import Testing

private let ours = ClusterID(bytes: [UInt8](repeating: 1, count: 16))
private let theirs = ClusterID(bytes: [UInt8](repeating: 2, count: 16))

private func node(_ number: UInt32, _ cluster: ClusterID?) -> PeerIdentity {
    cluster.map { .node(NodeID(number), cluster: $0) } ?? .anonymous
}

/// Runs a handshake, sends three bytes to the client, and returns what both sides observed.
private func handshake(
    client: PlaintextChannelSecurity, as role: ChannelRole, server: PlaintextChannelSecurity
) -> [String] {
    let world = World()
    let notes = Notes()
    let address = SocketAddress(host: "10.0.0.2", port: 7)
    let listening = world[1].environment
    world.simulator.spawn("server", on: listening.simulatedLoops[0]) {
        do {
            let listener = try listening.listen(on: address, loop: listening.firstLoop)
            let stream = try await listener.accept()
            let deadline = listening.after(.seconds(9))
            let channel = try await server.secure(stream, as: .server, deadline: deadline)
            notes.add("server: \(channel.peer)")
            try await channel.write([1, 2, 3], by: deadline)
            channel.finishWriting()
        } catch { notes.add("server: \(error)") }
    }
    world.run { environment in
        do {
            try await environment.firstLoop.sleep(for: .milliseconds(10))
            let deadline = environment.after(.seconds(9))
            let stream = try await environment.connect(
                to: address, on: environment.firstLoop, deadline: deadline)
            let channel = try await client.secure(stream, as: role, deadline: deadline)
            notes.add("client: \(channel.peer)")
            notes.add("client: \(try await channel.readAll(by: deadline))")
        } catch { notes.add("client: \(error)") }
    }
    return notes.lines.sorted()
}

struct PlaintextChannelTests {
    @Test func `two nodes of one cluster learn each other's identity`() throws {
        let a = node(1, ours)
        let b = node(2, ours)
        #expect(
            handshake(
                client: PlaintextChannelSecurity(identity: a), as: .client(of: NodeID(2)),
                server: PlaintextChannelSecurity(identity: b, requiresNode: true))
                == ["client: \(b)", "client: [1, 2, 3]", "server: \(a)"].sorted())
    }

    @Test(arguments: [node(3, ours), node(2, theirs), .anonymous])
    func `a client rejects a server with another identity`(server: PeerIdentity) {
        let notes = handshake(
            client: PlaintextChannelSecurity(identity: node(1, ours)), as: .client(of: NodeID(2)),
            server: PlaintextChannelSecurity(identity: server))
        #expect(notes.contains { $0.hasPrefix("client: \(StreamError.insecure(""))") })
    }

    @Test(arguments: [node(1, theirs), .anonymous])
    func `a peer listener rejects clients outside its cluster`(client: PeerIdentity) {
        let notes = handshake(
            client: PlaintextChannelSecurity(identity: client), as: .client(of: NodeID(2)),
            server: PlaintextChannelSecurity(identity: node(2, ours), requiresNode: true))
        #expect(notes.contains { $0.hasPrefix("server: \(StreamError.insecure(""))") })
        #expect(notes.contains { $0.hasPrefix("client: ") && !$0.hasPrefix("client: node") })
    }

    @Test func `an anonymous client verifies the host name`() {
        let edge = PlaintextChannelSecurity(identity: node(2, ours), hostNames: ["drive.example"])
        for (name, isRight) in [("drive.example", true), ("other.example", false)] {
            let notes = handshake(
                client: PlaintextChannelSecurity(identity: .anonymous), as: .clientOfHost(name),
                server: edge)
            #expect(notes.contains("client: [1, 2, 3]") == isRight)
        }
    }

    @Test func `a malformed hello is rejected without trapping`() {
        for seed in 1...300 as ClosedRange<UInt64> {
            let world = World(seed: seed)
            let notes = Notes()
            let address = SocketAddress(host: "10.0.0.2", port: 7)
            let listening = world[1].environment
            world.simulator.spawn("server", on: listening.simulatedLoops[0]) {
                do {
                    let listener = try listening.listen(on: address, loop: listening.firstLoop)
                    let stream = try await listener.accept()
                    _ = try await PlaintextChannelSecurity(identity: .anonymous)
                        .secure(stream, as: .server, deadline: listening.after(.seconds(5)))
                    notes.add("accepted")
                } catch { notes.add("refused") }
            }
            world.run { environment in
                var bytes = environment.randomBytes(40)
                bytes[1] = 0
                try? await environment.firstLoop.sleep(for: .milliseconds(10))
                let stream = try? await environment.connect(
                    to: address, on: environment.firstLoop,
                    deadline: environment.after(.seconds(5)))
                try? await stream?.write(bytes, by: environment.after(.seconds(5)))
                stream?.finishWriting()
            }
            #expect(notes.lines == ["refused"])
        }
    }
}
