import Compression
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives

/// A response whose body is read through the `MeteredNetwork`, and decoded if it was compressed on
/// request. It must be used by a single task.
///
/// Reads throw `HTTPClientError` if the body is truncated, malformed or too slow.
final class StreamedResponse {
    private let response: HTTPClientResponse
    private let network: MeteredNetwork
    private let decoder: ZstdDecoder?
    /// The running measurement, from the first read to the end of the body.
    private var transfer: NetworkEstimator.Transfer?
    private var isEnded = false
    private var wireBytes: UInt64 = 0
    private var waited = Duration.zero

    /// - Parameter acceptsCompression: Whether the request did. Otherwise a `Content-Encoding` is
    ///   part of a stored object.
    init(_ response: HTTPClientResponse, on network: MeteredNetwork, acceptsCompression: Bool) {
        self.response = response
        self.network = network
        let isCompressed =
            acceptsCompression
            && response.head.headers.text("content-encoding") == ContentCoding.zstd.rawValue
        self.decoder = isCompressed ? ZstdDecoder() : nil
    }

    deinit { self.endMeasurement() }

    var head: ResponseHead { self.response.head }

    /// Reads up to `limit` bytes of the body. The result is empty at its end.
    func read(upTo limit: Int) async throws(HTTPClientError) -> [UInt8] {
        guard let decoder else { return try await self.receive(upTo: limit) }
        while true {
            do {
                let bytes = try decoder.read(upTo: limit)
                if !bytes.isEmpty { return bytes }
            } catch { break }
            let input = try await self.receive(upTo: TransferBounds.readBytes)
            if input.isEmpty {
                if decoder.isBetweenFrames { return [] }
                break
            }
            decoder.supply(input)
        }
        // A damaged body is retried like a truncated one.
        self.close()
        throw .responseTruncated
    }

    /// Reads the whole body.
    ///
    /// - Throws: `.responseTooLarge` if it has more than `limit` bytes after decoding.
    func collect(limit: Int) async throws(HTTPClientError) -> [UInt8] {
        var collected: [UInt8] = []
        while true {
            let bytes = try await self.read(upTo: TransferBounds.readBytes)
            if bytes.isEmpty { return collected }
            guard collected.count + bytes.count <= limit else {
                self.close()
                throw .responseTooLarge(limit: limit)
            }
            collected += bytes
        }
    }

    /// Reads the rest of the body, so that the connection can be reused. It is empty if that fails.
    @discardableResult
    func drain() async -> [UInt8] {
        do { return try await self.collect(limit: TransferBounds.maxResponseBytes) } catch {
            self.close()
            return []
        }
    }

    /// Abandons the rest of the response.
    func close() {
        self.endMeasurement()
        self.response.close()
    }

    /// Reads from the connection. The pause for the bandwidth limit follows the read, so it doesn't
    /// count against the edge's minimum rate.
    private func receive(upTo limit: Int) async throws(HTTPClientError) -> [UInt8] {
        if self.transfer == nil, !self.isEnded {
            self.transfer = self.network.estimate { $0.began(.download, at: $1) }
        }
        let began = self.network.loop.now
        let bytes: [UInt8]
        do throws(HTTPClientError) {
            bytes = try await self.response.read(
                upTo: min(limit, self.network.turnBytes(.download) ?? limit))
        } catch {
            if let transfer = self.transfer.take() {
                self.network.estimate { $0.failed(transfer, at: $1) }
            }
            throw error
        }
        // An edge writes each frame at once, so a wait within one is a wait for the network.
        if self.decoder?.isBetweenFrames != true { self.waited += self.network.loop.now - began }
        self.wireBytes += UInt64(bytes.count)
        if bytes.isEmpty {
            self.endMeasurement()
        } else {
            try await self.network.move(bytes.count, .download)
        }
        return bytes
    }

    private func endMeasurement() {
        self.isEnded = true
        guard let transfer = self.transfer.take() else { return }
        // Only in a compressed body do zstd's frames separate waiting for the network from waiting
        // for the edge; see `receive`. Otherwise `waited` includes both.
        let (bytes, waited, isExact) = (self.wireBytes, self.waited, self.decoder != nil)
        self.network.estimate {
            $0.ended(transfer, bytes: bytes, waited: waited, isExact: isExact, at: $1)
        }
    }
}
