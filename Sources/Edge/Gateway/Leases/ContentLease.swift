import Catalog
import ObjectAccess
import Primitives
import Signing
import Wire

/// The public name of a lease, by which the feed refers to it. It gives no access.
package struct LeaseID: Hashable, Sendable, WireMessage {
    package let rawValue: UInt64

    package init(rawValue: UInt64) { self.rawValue = rawValue }

    package func encode(into writer: inout ByteWriter) { writer.write(self.rawValue) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.rawValue = try reader.read()
    }
}

/// A lease's name and secret. Every use of the lease needs both, and only the answer to the request
/// that created it carries the secret.
package struct LeaseToken: Hashable, Sendable, WireMessage {
    static let secretBytes = 16

    package let id: LeaseID
    package let secret: [UInt8]

    package init(_ id: LeaseID, secret: [UInt8]) {
        self.id = id
        self.secret = secret
    }

    package func encode(into writer: inout ByteWriter) {
        self.id.encode(into: &writer)
        writer.writeBytes(self.secret)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.id = try LeaseID(from: &reader)
        self.secret = Array(try reader.readBytes())
    }
}

/// An edge's permission for a cache node to serve one version of one file, with all that it takes.
///
/// See `Design/cdn.md`. All durations count from when the cache node sent its request, so that it
/// needs no correct clock.
package struct ContentLease: Sendable {
    package enum Content: Sendable {
        /// The whole content of a small object.
        case inline([UInt8])
        /// The first chunks with their keys, and for a small file perhaps `run.wholeRequest`'s
        /// frames.
        case chunks(ChunkRun, frames: SealedFrames?)
    }

    /// The terms on which a lease serves later requests with the same `ReuseKey`.
    package struct Reuse: Equatable, Sendable {
        package var lifetime: Duration
        /// The only clients that may be served, or `nil` for all.
        package var network: IPNetwork?
        /// The groups that must all have been confirmed within the staleness bound.
        package var groups: [GroupID]
        /// The end of the feed when the lease was issued. Its drop has a later position.
        package var position: FeedPosition

        package init(
            lifetime: Duration, network: IPNetwork?, groups: [GroupID], position: FeedPosition
        ) {
            self.lifetime = lifetime
            self.network = network
            self.groups = groups
            self.position = position
        }
    }

    package let token: LeaseToken
    package let response: ReadyResponse
    package var content: Content
    /// The terms of reuse, or `nil` if the lease serves only the request that it answers.
    package let reuse: Reuse?

    package var id: LeaseID { self.token.id }
}

extension ContentLease: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        self.token.encode(into: &writer)
        self.response.encode(into: &writer)
        writer.writeOptional(self.reuse) { writer, reuse in
            writer.write(span: reuse.lifetime)
            writer.writeOptional(reuse.network) { $0.writeString($1.description) }
            writer.writeArray(reuse.groups) { $0.write($1.rawValue) }
            reuse.position.encode(into: &writer)
        }
        switch self.content {
        case .inline(let bytes):
            writer.write(true)
            writer.writeBytes(bytes)
        case .chunks(let run, let frames):
            writer.write(false)
            run.encode(into: &writer)
            writer.writeOptional(frames) { $1.encode(into: &$0) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.token = try LeaseToken(from: &reader)
        self.response = try ReadyResponse(from: &reader)
        self.reuse = try reader.readOptional { (reader) throws(FormatError) in
            Reuse(
                lifetime: try reader.readSpan(),
                network: try reader.readOptional { (reader) throws(FormatError) in
                    guard let network = IPNetwork(try reader.readString()) else {
                        throw .invalid(field: "network", offset: reader.offset)
                    }
                    return network
                },
                groups: try reader.readArray { (reader) throws(FormatError) in
                    GroupID(try reader.read())
                }, position: try FeedPosition(from: &reader))
        }
        if try reader.readBool() {
            self.content = .inline(Array(try reader.readBytes()))
        } else {
            self.content = .chunks(
                try ChunkRun(from: &reader), frames: try reader.readOptional(SealedFrames.init))
        }
    }
}

extension ByteWriter {
    mutating func write(span: Duration) { self.write(span.wholeNanoseconds) }
}

extension ByteReader {
    mutating func readSpan() throws(FormatError) -> Duration {
        .nanoseconds(try self.read(Int64.self))
    }
}
