import Catalog
import ChunkProtocol
import Cryptography
import ObjectAccess
import Placement
import Primitives

/// Decrypts a chunk. Each frame comes from the first copy in which it is authentic, or else from
/// the fragments.
package struct ChunkDecryptor: Sendable {
    let layout: SealedLayout
    private let codec: FrameCodec
    private var reassembly: ChunkReassembly
    private var missing: [Int]

    /// Returns `nil` if the chunk's length is invalid.
    package init?(_ chunk: ChunkReference, key: SymmetricKey) {
        guard let layout = SealedLayout(plainBytes: Int(chunk.plainLength)) else { return nil }
        self.layout = layout
        self.codec = FrameCodec(chunk: chunk.name, bucketKey: key)
        self.reassembly = ChunkReassembly(chunk.name, checksum: chunk.checksum)
        self.missing = Array(0..<layout.frameCount)
    }

    /// The size of the plaintext that no copy has provided yet.
    package var missingBytes: Int {
        self.missing.reduce(0) { $0 + self.layout.plainRange(ofFrame: $1).count }
    }

    /// Passes the frames that a copy or fragment makes readable to `write`, in order.
    ///
    /// - Throws: The error of `write`.
    package mutating func add<Failure: Error>(
        _ copy: StoredCopy, write: (_ plain: [UInt8], _ offset: Int) throws(Failure) -> Void
    ) throws(Failure) {
        self.reassembly.add(copy)
        var rest: [Int] = []
        for index in self.missing {
            // A whole copy has the frame itself. A fragment yields it only together with others.
            let frame = copy.name.fragment == nil ? copy.body[index] : self.reassembly.frame(index)
            if let frame, let plain = self.open(frame, at: index) {
                try write(plain, index * SealedLayout.frameBytes)
            } else {
                rest.append(index)
            }
        }
        self.missing = rest
    }

    private func open(_ frame: ArraySlice<UInt8>, at index: Int) -> [UInt8]? {
        var plain = [UInt8](repeating: 0, count: self.layout.plainRange(ofFrame: index).count)
        let isLast = index == self.layout.frameCount - 1
        let isAuthentic = frame.withUnsafeBytes { sealed in
            plain.withUnsafeMutableBytes {
                self.codec.open(sealed, number: index, isLast: isLast, into: $0)
            }
        }
        return isAuthentic ? plain : nil
    }
}
