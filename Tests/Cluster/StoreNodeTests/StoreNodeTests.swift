import ChunkProtocol
import ChunkStore
import ChunkSupport
import PeerTransport
import Primitives
import SimulatedRuntime
import StoreNode
import Testing
import Wire

struct StoreNodeTests {
    private let peer = NodeID(2)

    private func head(_ answer: PeerReply) throws(FormatError) -> [UInt8] {
        guard case .response(let response) = answer else {
            throw FormatError.invalid(field: "answer", offset: 0)
        }
        return response.head
    }

    private static func put(_ chunks: [TestChunk]) -> [UInt8] {
        PutChunksRequest(chunks: chunks.map { $0.request }).encoded
    }

    @Test func `a corrupt or missing chunk fails alone in its call`() {
        let machine = StoreMachine()
        machine.runDisks { store in
            let node = StoreNode(store: store)
            let chunks = [TestChunk(1), TestChunk(2), TestChunk(3, plainBytes: 100_000)]
            var body: [UInt8] = chunks.flatMap { $0.sealed }
            body[chunks[0].sealed.count] ^= 1
            let put = PeerRequest(
                kind: StoreCallKind.putChunks, head: Self.put(chunks),
                body: [Array(body[..<7]), Array(body[7...])])
            let stored = await node.answer(put, from: self.peer)
            let answers = try PutChunksResponse(decoding: self.head(stored)).chunks
            #expect(answers == [.stored, .checksumMismatch(frame: 0), .stored])

            let wanted = chunks.map { ReadChunkRequest(name: $0.name, frames: 0..<$0.frameCount) }
            let read = PeerRequest(
                kind: StoreCallKind.readChunks, head: ReadChunksRequest(chunks: wanted).encoded)
            let found = ReadChunksResponse(chunks: [chunks[0].found(), .missing, chunks[2].found()])
            let expected = PeerResponse(
                head: found.encoded, body: [chunks[0].sealed + chunks[2].sealed], isSealed: true)
            let isFound = await node.answer(read, from: self.peer) == .response(expected)
            #expect(isFound)
        }
    }

    @Test func `a call for more frames than a chunk may have is malformed`() {
        let read = ReadChunkRequest(name: TestChunk(1).name, frames: 0..<SegmentFormat.maxFrames)
        let head = ReadChunksRequest(chunks: [read, read]).encoded
        #expect(throws: FormatError.self) { try ReadChunksRequest(decoding: head) }
    }

    @Test func `a chunk can be stored and read through calls`() {
        let machine = StoreMachine()
        machine.runDisks { store in
            let node = StoreNode(store: store)
            let chunk = TestChunk(1, plainBytes: 100_000)
            let put = PeerRequest(
                kind: StoreCallKind.putChunks, head: Self.put([chunk]), body: chunk.body)
            let stored = await node.answer(put, from: self.peer)
            #expect(try self.head(stored) == PutChunksResponse(chunks: [.stored]).encoded)

            let read = PeerRequest(
                kind: StoreCallKind.readChunks,
                head: ReadChunksRequest(chunks: [.init(name: chunk.name, frames: 1..<2)]).encoded)
            let found = await node.answer(read, from: self.peer)
            let expected = PeerResponse(
                head: ReadChunksResponse(chunks: [chunk.found(frames: 1..<2)]).encoded,
                body: [chunk.sealed(frames: 1..<2)], isSealed: true)
            let isFound = found == .response(expected)
            #expect(isFound)

            let copy = PeerRequest(
                kind: StoreCallKind.copyChunk, head: CopyChunkRequest(name: chunk.name).encoded)
            let whole = CopyChunkResponse.found(frames: chunk.request.frames, bad: [])
            let copied = await node.answer(copy, from: self.peer)
            let isIntact =
                copied
                == .response(
                    PeerResponse(head: whole.encoded, body: [chunk.sealed], isSealed: true))
            #expect(isIntact)

            let status = await node.answer(
                PeerRequest(kind: StoreCallKind.status, head: []), from: self.peer)
            let said = try StoreStatus(decoding: self.head(status))
            #expect(said.chunks == 1)
        }
    }

    @Test func `a wrong body length and an unknown call are refused`() {
        let machine = StoreMachine()
        machine.runDisks { store in
            let node = StoreNode(store: store)
            let chunk = TestChunk(1)
            let short = PeerRequest(
                kind: StoreCallKind.putChunks, head: Self.put([chunk]),
                body: [Array(chunk.sealed.dropLast())])
            guard
                case .refused(StoreNode.Refusal.malformed, _) =
                    await node.answer(short, from: self.peer)
            else { Issue.record("a short body was taken"); return }
            guard
                case .refused(StoreNode.Refusal.unknownKind, _) =
                    await node.answer(PeerRequest(kind: 0x02ff, head: []), from: self.peer)
            else { Issue.record("an unknown call was answered"); return }
            #expect(await store.status().chunks == 0)
        }
    }

    @Test func `a mutated request never traps and never stores under the original name`() {
        let machine = StoreMachine()
        machine.runDisks { store in
            let node = StoreNode(store: store)
            var generator = SeededGenerator(seed: 5)
            let chunk = TestChunk(1)
            let kinds = [
                StoreCallKind.putChunks, StoreCallKind.readChunks, StoreCallKind.copyChunk,
            ]
            for round in 0..<1500 {
                var head = Self.put([chunk])
                if round % 2 == 0 {
                    // Mutate everything but the slot (bytes 22 and 23), which the body cannot
                    // verify.
                    let position = generator.below(head.count - 2)
                    head[position < 22 ? position : position + 2] ^=
                        UInt8(1 + generator.below(255))
                } else {
                    head = generator.bytes(generator.below(60))
                }
                let request = PeerRequest(
                    kind: kinds[round % 3], head: head, body: [chunk.sealed])
                _ = await node.answer(request, from: self.peer)
            }
            #expect(await store.check(chunk.name) == .missing)
        }
    }
}
