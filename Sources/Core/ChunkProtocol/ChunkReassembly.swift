import Placement
import Primitives

/// The frames that one store could read of a chunk or a fragment. Nothing in it is trusted.
public struct StoredCopy: Sendable {
    public let name: ChunkName
    /// The record's frames as written, or none if only some were requested.
    public private(set) var frames: [SealedFrame] = []
    public private(set) var body: [Int: ArraySlice<UInt8>] = [:]

    /// - Parameter lengths: The length of each frame in `body`, or 0 if it is left out.
    public init(_ name: ChunkName, numbers: some Sequence<Int>, lengths: [UInt32], body: [UInt8]) {
        self.name = name
        var rest = body[...]
        for (number, length) in zip(numbers, lengths) where length > 0 && length <= rest.count {
            self.body[number] = rest.prefix(Int(length))
            rest = rest.dropFirst(Int(length))
        }
    }

    /// - Parameter bad: The frames that are left out of `body`.
    public init(_ name: ChunkName, frames: [SealedFrame], bad: [UInt16] = [], body: [UInt8]) {
        let lengths = frames.enumerated().map { bad.contains(UInt16($0)) ? 0 : $1.sealedBytes }
        self.init(name, numbers: frames.indices, lengths: lengths, body: body)
        self.frames = frames
    }

    public init(_ record: StoredRecord) {
        (self.name, self.frames) = (record.name, record.frames)
        self.body = Dictionary(uniqueKeysWithValues: zip(0..., record.body))
    }

    /// The record, if no frame is missing.
    public var record: StoredRecord? {
        let body = self.frames.indices.compactMap { self.body[$0] }
        guard !body.isEmpty, body.count == self.frames.count else { return nil }
        return StoredRecord(self.name, frames: self.frames, body: body)
    }
}

/// Recovers a chunk's frames from any copies and fragments, each of which may be damaged or wrong.
///
/// The chunk's checksum, which its writer computed, verifies the list of frames, and that verifies
/// each frame. Stripes are decoded one by one, so damage in different stripes doesn't add up.
///
/// A data fragment holds a run of consecutive frames, and stripe `n` consists of frame `n` of each
/// run and of each parity fragment. For example, if one data fragment is damaged in stripe 0 and
/// another in stripe 1, one parity fragment recovers both, although neither is intact.
public struct ChunkReassembly: Sendable {
    private let name: ChunkName
    private let checksum: UInt32
    /// The chunk's frames as written. Empty until some copy has listed them.
    public private(set) var frames: [SealedFrame] = []
    private var copies: [StoredCopy] = []
    private var verified: [Int: ArraySlice<UInt8>] = [:]

    public init(_ name: ChunkName, checksum: UInt32) {
        (self.name, self.checksum) = (name.whole, checksum)
    }

    public mutating func add(_ copy: StoredCopy) {
        self.copies.append(copy)
        guard self.frames.isEmpty else { return }
        // A fragment's own frames aren't the chunk's. Its frame 0 is a header that lists those.
        let listed =
            copy.name.fragment == nil
            ? copy.frames : copy.body[0].flatMap(FragmentFormat.frames(inHeader:))
        if let listed, listed.checksum == self.checksum { self.frames = listed }
    }

    /// Returns the whole chunk, or `nil` if more copies or fragments are needed.
    public mutating func chunk() -> StoredRecord? {
        var body: [ArraySlice<UInt8>] = []
        for number in self.frames.indices {
            guard let frame = self.frame(number) else { return nil }
            body.append(frame)
        }
        return body.isEmpty ? nil : StoredRecord(self.name, frames: self.frames, body: body)
    }

    /// Returns one encrypted frame, or `nil` if more copies or fragments are needed.
    public mutating func frame(_ number: Int) -> ArraySlice<UInt8>? {
        guard self.frames.indices.contains(number) else { return nil }
        if let frame = self.stored(number) { return frame }
        for code in ErasureCode.allCases {
            let parity = self.copies.filter {
                $0.name.fragment?.code == code && $0.name.fragment?.isParity == true
            }
            if !parity.isEmpty, let frame = self.decode(number, code, parity) { return frame }
        }
        return nil
    }

    /// Returns a frame that needs no decoding.
    private mutating func stored(_ number: Int) -> ArraySlice<UInt8>? {
        if let frame = self.verified[number] { return frame }
        for copy in self.copies where copy.name.fragment?.isParity != true {
            var place = number
            if let id = copy.name.fragment {
                let run = id.code.runs(frameCount: self.frames.count)[id.index]
                guard run.contains(number) else { continue }
                // The 1 skips the fragment's header.
                place = number - run.lowerBound + 1
            }
            if let frame = copy.body[place], self.accept(frame, as: number) { return frame }
        }
        return nil
    }

    /// Computes a frame from the rest of its stripe, or returns `nil` if too little of it is
    /// intact.
    private mutating func decode(
        _ number: Int, _ code: ErasureCode, _ parity: [StoredCopy]
    ) -> ArraySlice<UInt8>? {
        let runs = code.runs(frameCount: self.frames.count)
        guard let own = runs.firstIndex(where: { $0.contains(number) }) else { return nil }
        let stripe = number - runs[own].lowerBound
        var data: [(index: Int, bytes: ArraySlice<UInt8>)] = []
        for (index, run) in runs.enumerated() where index != own {
            // A run that ends before this stripe counts as an empty frame, not as a missing one.
            let frame: ArraySlice<UInt8>? =
                stripe < run.count ? self.stored(run.lowerBound + stripe) : []
            if let frame { data.append((index, frame)) }
        }
        // Only the result shows whether parity is right, so every combination is tried.
        var choices = [data]
        for copy in parity {
            guard let id = copy.name.fragment, let frame = copy.body[stripe + 1] else { continue }
            for choice in choices
            where choice.count < code.dataCount && !choice.contains(where: { $0.index == id.index })
            {
                choices.append(choice + [(id.index, frame)])
            }
        }
        for sources in choices where sources.count == code.dataCount {
            let frame = code.fragments[own].computeFrame(
                length: Int(self.frames[number].sealedBytes), from: sources)
            if self.accept(frame, as: number) { return frame }
        }
        return nil
    }

    private mutating func accept(_ frame: ArraySlice<UInt8>, as number: Int) -> Bool {
        guard frame.withUnsafeBytes({ SealedFrame($0) }) == self.frames[number] else {
            return false
        }
        self.verified[number] = frame
        return true
    }
}
