internal import COpenSSL
internal import COpenSSLShim
internal import Primitives

/// A hash function. Each algorithm is a type, so that it is known at compile time.
public protocol DigestAlgorithm: Sendable {
    static var sizeBytes: Int { get }
    static var method: DigestMethod { get }
}

/// SHA-256 (FIPS 180-4).
public enum SHA256: DigestAlgorithm {
    public static let sizeBytes = 32
    public static var method: DigestMethod { DigestMethod(pointer: holdfast_sha256()) }
}

/// SHA-1 (FIPS 180-4). Use it only where an external protocol requires it.
public enum SHA1: DigestAlgorithm {
    public static let sizeBytes = 20
    public static var method: DigestMethod { DigestMethod(pointer: holdfast_sha1()) }
}

/// MD5 (RFC 1321). Use it only for S3's ETag and Content-MD5.
public enum MD5: DigestAlgorithm {
    public static let sizeBytes = 16
    public static var method: DigestMethod { DigestMethod(pointer: holdfast_md5()) }
}

public typealias SHA256Digest = Digest<SHA256>
public typealias SHA1Digest = Digest<SHA1>
public typealias MD5Digest = Digest<MD5>

/// OpenSSL's implementation of one algorithm.
public struct DigestMethod {
    let pointer: OpaquePointer

    init(pointer: OpaquePointer?) {
        guard let pointer else { brokenInvariant("OpenSSL lacks SHA-256, SHA-1 or MD5") }
        self.pointer = pointer
    }
}

extension DigestAlgorithm {
    /// Returns the digest of a message.
    public static func hash(_ bytes: UnsafeRawBufferPointer) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: Self.sizeBytes) { out, count in
            let done = holdfast_digest(
                Self.method.pointer, bytes.baseAddress, bytes.count, out.baseAddress)
            invariant(done == 1, "computing a digest failed")
            count = Self.sizeBytes
        }
    }

    public static func hash(_ bytes: [UInt8]) -> [UInt8] { bytes.withUnsafeBytes(Self.hash) }

    public static func hash(_ bytes: ArraySlice<UInt8>) -> [UInt8] {
        bytes.withUnsafeBytes(Self.hash)
    }
}

/// An incremental digest with value semantics.
public struct Digest<Algorithm: DigestAlgorithm>: Sendable {
    private var state = DigestState(Algorithm.method)

    public init() {}

    public mutating func update(_ bytes: UnsafeRawBufferPointer) {
        if !isKnownUniquelyReferenced(&self.state) { self.state = DigestState(copyOf: self.state) }
        self.state.update(bytes)
    }

    public mutating func update(_ bytes: [UInt8]) { bytes.withUnsafeBytes { self.update($0) } }

    public mutating func update(_ bytes: ArraySlice<UInt8>) {
        bytes.withUnsafeBytes { self.update($0) }
    }

    /// Returns the digest of the input so far. Further updates are allowed.
    public func finish() -> [UInt8] {
        DigestState(copyOf: self.state).finish(sizeBytes: Algorithm.sizeBytes)
    }
}

/// An OpenSSL digest context. `@unchecked Sendable`: `Digest` mutates it only while it is uniquely
/// referenced, and contexts have no thread affinity.
private final class DigestState: @unchecked Sendable {
    private let context: OpaquePointer

    init(_ method: DigestMethod) {
        guard let context = EVP_MD_CTX_new() else { brokenInvariant("EVP_MD_CTX_new failed") }
        self.context = context
        let done = EVP_DigestInit_ex2(context, method.pointer, nil)
        invariant(done == 1, "EVP_DigestInit_ex2 failed")
    }

    init(copyOf other: DigestState) {
        guard let context = EVP_MD_CTX_new() else { brokenInvariant("EVP_MD_CTX_new failed") }
        self.context = context
        let done = EVP_MD_CTX_copy_ex(context, other.context)
        invariant(done == 1, "EVP_MD_CTX_copy_ex failed")
    }

    deinit { EVP_MD_CTX_free(self.context) }

    func update(_ bytes: UnsafeRawBufferPointer) {
        let done = EVP_DigestUpdate(self.context, bytes.baseAddress, bytes.count)
        invariant(done == 1, "EVP_DigestUpdate failed")
    }

    func finish(sizeBytes: Int) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: sizeBytes) { out, count in
            let done = EVP_DigestFinal_ex(self.context, out.baseAddress, nil)
            invariant(done == 1, "EVP_DigestFinal_ex failed")
            count = sizeBytes
        }
    }
}
