import IORuntime
import Primitives

/// A TCP proxy from each node to each other node, which can cut or delay either direction.
///
/// A cut is silent, like a real partition: bytes, and the end of a stream, are held until it heals.
/// A proxy holds one read per direction and then stops reading, so TCP's flow control bounds the
/// rest.
package actor ProxyNetwork {
    package typealias PeerLink = NetworkState.PeerLink

    private static let readBytes = 64 << 10
    /// How often held bytes check whether their link has healed.
    private static let pollInterval: Duration = .milliseconds(20)
    /// A connection is closed if it is idle or blocked for this long. No fault lasts as long.
    private static let timeout: Duration = .seconds(120)
    /// The maximum connections over all links. Further ones are closed.
    private static let maxConnections = 2_048

    private let environment: any Environment
    private nonisolated let loop: any EventLoop
    package nonisolated var unownedExecutor: UnownedSerialExecutor {
        self.loop.asUnownedSerialExecutor()
    }
    private nonisolated let targets: [NodeID: SocketAddress]
    private var state = NetworkState()
    private var listeners: [PeerLink: any Listener] = [:]
    private var connectionCount = 0
    /// How often a cut or a delay has held something back, which proves that a fault struck.
    private(set) var holdCount = 0

    /// Creates the proxies, which listen from the first `apply` on.
    ///
    /// - Parameter targets: The address on 127.0.0.1 at which each node listens.
    package init(to targets: [NodeID: SocketAddress], _ environment: any Environment) {
        self.environment = environment
        self.loop = environment.loops[0]
        self.targets = targets
    }

    /// Returns the address at which `dialer` reaches `target` through its proxy. Each dialer has
    /// its own loopback address, so the proxies need no ports of their own.
    package static func address(of target: SocketAddress, for dialer: NodeID) -> SocketAddress {
        SocketAddress(host: "127.0.1.\(dialer)", port: target.port)
    }

    /// Puts the links into `state`.
    ///
    /// - Throws: `StreamError` if a proxy cannot listen.
    package func apply(_ state: NetworkState) throws(StreamError) {
        self.state = state
        for link in PeerLink.all(among: self.targets.keys.sorted()) {
            // A killed node's kernel refuses connections, which is how its peers notice the kill.
            if link.to == state.killed, state.connects(link) {
                self.listeners.removeValue(forKey: link)?.close()
            } else if self.listeners[link] == nil, let target = self.targets[link.to] {
                let listener = try self.environment.listen(
                    on: Self.address(of: target, for: link.from), loop: self.loop)
                self.listeners[link] = listener
                self.loop.spawn { await self.accept(from: listener, on: link, to: target) }
            }
        }
    }

    /// Heals all links and stops listening. Open connections last until a node closes them.
    package func close() {
        self.state = NetworkState()
        for listener in self.listeners.values { listener.close() }
        self.listeners = [:]
    }

    private func accept(from listener: any Listener, on link: PeerLink, to target: SocketAddress)
        async
    {
        while true {
            let dialer: any ByteStream
            do throws(StreamError) { dialer = try await listener.accept() } catch { return }
            self.loop.spawn { await self.serve(dialer, on: link, to: target) }
        }
    }

    private func serve(_ dialer: any ByteStream, on link: PeerLink, to address: SocketAddress) async
    {
        self.connectionCount += 1
        defer {
            self.connectionCount -= 1
            dialer.close()
        }
        guard self.connectionCount <= Self.maxConnections else { return }
        let target: any ByteStream
        do {
            try await self.hold { self.state.connects(link) }
            target = try await self.environment.connect(
                to: address, on: self.loop, deadline: self.deadline)
        } catch { return }
        let replies = self.loop.spawn {
            await self.forward(from: target, to: dialer, on: link.reversed)
        }
        await self.forward(from: dialer, to: target, on: link)
        await replies.finished()
        target.close()
    }

    /// Copies one direction of a connection until it ends.
    private func forward(from source: any ByteStream, to sink: any ByteStream, on link: PeerLink)
        async
    {
        do {
            while true {
                let bytes = await self.read(source)
                // Bytes that arrive meanwhile wait for up to twice the delay.
                if let delay = self.state.delays[link] {
                    self.holdCount += 1
                    try await self.loop.sleep(for: delay)
                }
                try await self.hold { !self.state.cut.contains(link) }
                guard !bytes.isEmpty else { return sink.finishWriting() }
                try await sink.write(bytes, by: self.deadline)
            }
        } catch {
            // The other direction passes this on to the source, when its own link allows.
            sink.close()
        }
    }

    /// Returns the next bytes, or none if the stream has ended or failed.
    private func read(_ source: any ByteStream) async -> [UInt8] {
        do {
            while true {
                try await source.readable(by: self.deadline)
                var count: Int?
                let bytes = try withUnsafeTemporaryAllocation(
                    byteCount: Self.readBytes, alignment: 1
                ) { buffer in
                    count = try source.readNow(into: buffer)
                    return [UInt8](UnsafeRawBufferPointer(rebasing: buffer[..<(count ?? 0)]))
                }
                if count != nil { return bytes }
            }
        } catch { return [] }
    }

    private func hold(until isOpen: () -> Bool) async throws {
        let deadline = self.deadline
        if !isOpen() { self.holdCount += 1 }
        while !isOpen() {
            guard self.loop.now < deadline else { throw StreamError.deadlineExceeded }
            try await self.loop.sleep(for: Self.pollInterval)
        }
    }

    private var deadline: Instant { self.loop.now + Self.timeout }
}
