import Cryptography
import IORuntime
import Primitives
import Wire

extension Hello {
    func write(to channel: any SecureChannel, deadline: Instant) async throws(PeerLinkError) {
        var bytes: [UInt8] = []
        Frame(kind: .hello, payload: self.encoded).append(to: &bytes)
        do throws(StreamError) { try await channel.write(bytes, by: deadline) } catch {
            throw .stream(error)
        }
    }

    static func read(
        from channel: any SecureChannel, _ decoder: inout FrameDecoder, deadline: Instant
    ) async throws(PeerLinkError) -> Hello {
        let frame = try await PeerLink.firstFrame(
            from: channel, into: &decoder, deadline: deadline)
        guard frame.kind == .hello else { throw .unexpected(frame.kind) }
        do throws(FormatError) { return try Hello(decoding: frame.payload) } catch {
            if case .unknownVersion(let version) = error {
                throw .versionMismatch(version: version)
            }
            throw .format(error)
        }
    }
}
