internal import CISAL
import Placement
import Primitives

extension FragmentID {
    /// Computes this fragment's frame in a stripe from those of k other fragments. That is both
    /// encoding and decoding.
    ///
    /// The generator is a Cauchy matrix over GF(2^8), any k rows of which are independent (Blömer
    /// et al., 1995). That doesn't hold for ISA-L's Vandermonde matrix.
    ///
    /// - Parameter sources: Frames of distinct fragments. They count as padded with zeros.
    func computeFrame(
        length: Int, from sources: [(index: Int, bytes: ArraySlice<UInt8>)]
    ) -> ArraySlice<UInt8> {
        let (k, rows) = (self.code.dataCount, self.code.fragmentCount)
        invariant(sources.count == k, "a frame is computed from k others")
        var generator = [UInt8](repeating: 0, count: rows * k)
        gf_gen_cauchy1_matrix(&generator, Int32(rows), Int32(k))
        // Each fragment is its row of the generator times the data. Inverting the sources' rows
        // gives the data in terms of the sources. So this fragment's row times that inverse has the
        // `factor` by which each source contributes.
        var known: [UInt8] = sources.flatMap { generator[($0.index * k)...].prefix(k) }
        var inverse = known
        let status = gf_invert_matrix(&known, &inverse, Int32(k))
        invariant(status == 0, "the sources of a frame are distinct")

        var frame = [UInt8](repeating: 0, count: length)
        // ISA-L expands each factor into a multiplication table of 32 bytes.
        var table = [UInt8](repeating: 0, count: 32)
        for (column, source) in sources.enumerated() where !source.bytes.isEmpty {
            var factor: UInt8 = 0
            for row in 0..<k {
                factor ^= gf_mul(generator[self.index * k + row], inverse[row * k + column])
            }
            ec_init_tables(1, 1, &factor, &table)
            source.bytes.withUnsafeBufferPointer { input in
                frame.withUnsafeMutableBufferPointer { output in
                    var target = output.baseAddress
                    ec_encode_data_update(
                        Int32(min(length, input.count)), 1, 1, 0, &table,
                        UnsafeMutablePointer(mutating: input.baseAddress), &target)
                }
            }
        }
        if self.isParity, PlantedBug.wrongParity.isPlanted { frame[0] ^= 1 }
        return frame[...]
    }
}
