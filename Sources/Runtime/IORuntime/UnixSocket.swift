import CLinux
import Primitives

/// A Unix domain socket, through which the processes of one user talk to each other (unix(7)).
public struct UnixSocket: Sendable {
    private let directory: String
    private let name: String
    private let environment: RealEnvironment
    private var address: SocketAddress {
        let separator = self.directory.utf8.last == UInt8(ascii: "/") ? "" : "/"
        return SocketAddress(host: self.directory + separator + self.name, port: 0)
    }

    /// Refers to the file `socket` in a directory, whose path may have any length. Its streams run
    /// on the environment's first loop.
    public init(in directory: String, _ environment: RealEnvironment) {
        (self.directory, self.name, self.environment) = (directory, "socket", environment)
    }

    /// Refers to another program's socket, by its absolute path.
    init(at path: String, _ environment: RealEnvironment) {
        let name = Array(path.utf8.reversed().prefix { $0 != UInt8(ascii: "/") }.reversed())
        self.directory = String(repairing: Array(path.utf8.dropLast(name.count)))
        (self.name, self.environment) = (String(repairing: name), environment)
    }

    /// Replaces the file and listens on it. The caller ensures that no other process does.
    public func listen() async throws(StreamError) -> any Listener {
        let number = try await self.open(listens: true)
        let loop = self.environment.ours(self.environment.loops[0])
        return TCPListener(adopting: number, address: self.address, loop: loop)
    }

    /// Connects without waiting.
    ///
    /// - Throws: `StreamError` if no process listens.
    public func connect(on other: (any EventLoop)? = nil) async throws(StreamError)
        -> any ByteStream
    {
        let number = try await self.open(listens: false)
        let loop = self.environment.ours(other ?? self.environment.loops[0])
        return try await loop.run { () async throws(StreamError) -> TCPStream in
            TCPStream(
                try Descriptor(adopting: number, on: loop, isWritable: true), to: self.address)
        }
    }

    private func open(listens: Bool) async throws(StreamError) -> Int32 {
        let number = await self.environment.blocking(.metadata) {
            holdfast_unix_socket(self.directory, self.name, listens)
        }
        guard number >= 0 else {
            throw StreamError(
                call: listens ? "bind" : "connect", errno: -number, peer: self.address)
        }
        return number
    }
}
