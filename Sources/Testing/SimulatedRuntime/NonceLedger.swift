internal import CSimulation

/// Remembers each AES-GCM encryption, to find a key that encrypts two contents under one nonce.
final class NonceLedger {
    private(set) var reuseCount = 0
    /// The tag for each key and nonce. It differs if the plaintext or the associated data does.
    private var tags: [[UInt8]: UInt128] = [:]

    /// Runs `body`, and records the calling thread's encryptions meanwhile.
    func recording<Value>(_ body: () -> Value) -> Value {
        holdfast_simulation_observe_seals(
            { context, key, nonce, tag in
                guard let context, let tag = tag?.loadUnaligned(as: UInt128.self) else { return }
                let ledger = Unmanaged<NonceLedger>.fromOpaque(context).takeUnretainedValue()
                var use = Array(UnsafeRawBufferPointer(start: key, count: 32))
                use += UnsafeRawBufferPointer(start: nonce, count: 12)
                if let old = ledger.tags.updateValue(tag, forKey: use), old != tag {
                    ledger.reuseCount += 1
                }
            }, Unmanaged.passUnretained(self).toOpaque())
        defer { holdfast_simulation_observe_seals(nil, nil) }
        return withExtendedLifetime(self, body)
    }
}
