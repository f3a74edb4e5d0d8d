internal import COpenSSL
internal import IORuntime

/// OpenSSL's own random generator, whose state a memory snapshot copies.
enum OpenSSLRandom {
    /// Mixes in fresh bytes. Call it before OpenSSL draws a key.
    static func reseed() { RAND_add(RealEnvironment.randomBytes(32), 32, 32) }
}
