// StoreNode is a node's store role. `StoreNode` serves a `DiskSet` to other nodes, and
// `StoreMaintenance` keeps its contents in step with the catalog by deleting, repairing and
// scrubbing chunks. Start with these two. `GarbagePlan`, `RepairPass` and `ScrubStatus` hold the
// pure decisions.

import Catalog
import ChunkProtocol
import ChunkStore
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Serves a chunk store over the peer protocol.
///
/// The node has already checked that the caller may make the call. The store cannot decrypt the
/// chunks that it holds.
package struct StoreNode: Sendable {
    private let store: DiskSet
    private let maintenance: StoreMaintenance?

    package init(store: DiskSet, maintenance: StoreMaintenance? = nil) {
        self.store = store
        self.maintenance = maintenance
    }

    /// The codes with which a store refuses a call. The values are part of the wire protocol.
    package enum Refusal {
        package static let malformed: UInt16 = 0x0201
        package static let unknownKind: UInt16 = 0x0202
    }

    /// Handles a `StoreCallKind` call.
    package func answer(_ request: PeerRequest, from peer: NodeID) async -> PeerReply {
        do throws(FormatError) {
            switch request.kind {
            case StoreCallKind.putChunks:
                let puts = try PutChunksRequest(decoding: request.head).chunks
                let answers = try await self.put(puts, withBodyOf: request)
                return .response(PeerResponse(head: PutChunksResponse(chunks: answers).encoded))
            case StoreCallKind.readChunks:
                let reads = try ReadChunksRequest(decoding: request.head).chunks
                let found = await self.store.read(all: reads)
                let head = ReadChunksResponse(chunks: found.map { $0.0 }).encoded
                return .response(Self.response(head, found.map { $0.1 }.concatenated))
            case StoreCallKind.copyChunk:
                let copy = try CopyChunkRequest(decoding: request.head)
                let (answer, frames) = await self.store.copy(of: copy.name)
                return .response(Self.response(answer.encoded, frames))
            case StoreCallKind.status:
                return .response(PeerResponse(head: await self.store.status().encoded))
            case StoreCallKind.scrub:
                let status = await self.maintenance?.scrubStatus(starting: request.head == [1])
                return .response(PeerResponse(head: (status ?? ScrubStatus()).encoded))
            case StoreCallKind.copyChunks:
                return .response(await self.copies(try CopyChunksRequest(decoding: request.head)))
            case StoreCallKind.holdings:
                let batch = try HoldingsBatch(decoding: request.head)
                let isChecked = await self.maintenance?.check(batch) ?? false
                return .response(PeerResponse(head: [isChecked ? 1 : 0]))
            case StoreCallKind.hasRecords:
                let batch = try HoldingsBatch(decoding: request.head)
                return .response(PeerResponse(head: await self.maintenance?.lookUp(batch) ?? []))
            case StoreCallKind.throttle:
                let change = try MaintenanceRates(decoding: request.head)
                let rates = self.maintenance?.throttle(change) ?? change
                return .response(PeerResponse(head: rates.encoded))
            default:
                return .refused(
                    code: Refusal.unknownKind,
                    message: "a store does not support call \(request.kind)")
            }
        } catch {
            return .refused(
                code: Refusal.malformed, message: "malformed call \(request.kind): \(error)")
        }
    }

    /// Returns the headroom with which a call's body can be received straight into its record, or
    /// `nil` unless the call stores a single large chunk.
    package static func headroom(forKind kind: UInt16, head: [UInt8]) -> Int? {
        guard kind == StoreCallKind.putChunks else { return nil }
        do throws(FormatError) {
            let puts = try PutChunksRequest(decoding: head).chunks
            return puts.count == 1 ? ChunkBody.headroomBytes(for: puts[0]) : nil
        } catch { return nil }
    }

    private func put(
        _ puts: [PutChunkRequest], withBodyOf request: PeerRequest
    ) async throws(FormatError) -> [PutChunkResponse] {
        let sizes = puts.map(\.sealedBytes)
        let sent: Int = request.alignedBody?.bytes.count ?? request.body.reduce(0) { $0 + $1.count }
        guard sent == sizes.reduce(0, +) else {
            throw .invalid(field: "body of \(sent) bytes", offset: 0)
        }
        guard let aligned = request.alignedBody else {
            return await self.store.put(all: puts, request.body.divided(into: sizes))
        }
        return [await self.store.put(puts[0], body: .aligned(aligned))]
    }

    /// Reads one chunk at a time, which leaves the disks' other threads to clients.
    private func copies(_ request: CopyChunksRequest) async -> PeerResponse {
        var (chunks, body): ([CopyChunkResponse], [UInt8]) = ([], [])
        for name in request.names where body.count < CopyChunksRequest.maxBytes {
            let (answer, sealed) = await self.store.copy(of: name)
            guard case .found(_, let bad) = answer, bad.isEmpty else {
                chunks.append(.missing)
                continue
            }
            chunks.append(answer)
            body += sealed
        }
        return Self.response(CopyChunksResponse(chunks: chunks).encoded, body)
    }

    /// Builds a response whose body is already encrypted.
    private static func response(_ head: [UInt8], _ frames: [UInt8]) -> PeerResponse {
        PeerResponse(head: head, body: frames.isEmpty ? [] : [frames], isSealed: true)
    }
}
