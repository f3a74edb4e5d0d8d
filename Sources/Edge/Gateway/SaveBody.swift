import Catalog
import Cryptography
import Delta
import Formats
import HTTPSyntax
import IORuntime
import Primitives

/// The body of an editor's save: a file's bytes followed by its state, or a `Patch` that builds
/// those from the bytes and state that they replace.
///
/// An editor can be wrong about that base although it has the right ETag. The drive may have had no
/// space for the state, or a peer may have misreported its save. So a patch declares the hash of
/// what it builds, and the editor answers a refusal with the whole body.
struct SaveBody: Sendable {
    let textBytes: Int
    let stateBytes: Int
    private let bytes: [UInt8]
    /// The hash of a patch's output, or `nil` if the body is whole.
    private let sha256: [UInt8]?

    /// Receives a request's body.
    ///
    /// - Parameter parameter: Returns a parameter of the request's query.
    init(of exchange: APIExchange, parameter: (String) -> String?) async throws {
        let limit = SaveText.maxBytes
        guard exchange.head.contentLength ?? 0 <= UInt64(2 * limit) else {
            throw Refusal.tooLargeToEdit
        }
        let bytes = try await exchange.collectBody(limitBytes: 2 * limit)
        func size(_ name: String, upTo maximum: Int = .max, _ meaning: String) throws -> Int {
            guard let size = parameter(name).flatMap({ Int($0) }), (0...maximum).contains(size)
            else { throw Refusal.invalid(name, "\(name) must say how much of \(meaning)") }
            return size
        }
        let isPatch = exchange.head.headers.text("content-type") == Patch.mediaType
        // An edge of release 0.3.0 would store a patch as the text, but refuses one without `size`.
        for name in isPatch ? ["size"] : ["text_size", "state_size", "sha256"]
        where parameter(name) != nil {
            throw Refusal.invalid(name, "\(name) is \(isPatch ? "not" : "only") for a patch")
        }
        self.bytes = bytes
        if isPatch {
            self.textBytes = try size("text_size", "the patch's output is the file")
            self.stateBytes = try size("state_size", "the patch's output is the state")
            self.sha256 = parameter("sha256").flatMap { Hex.decode($0) }
            guard self.sha256?.count == 32 else {
                throw Refusal.invalid("sha256", "sha256 must be a SHA-256 in hexadecimal")
            }
        } else {
            self.textBytes = try size("size", upTo: bytes.count, "the body is the file")
            self.stateBytes = bytes.count - self.textBytes
            self.sha256 = nil
        }
        guard max(self.textBytes, self.stateBytes) <= limit else { throw Refusal.tooLargeToEdit }
    }

    var isPatch: Bool { self.sha256 != nil }

    /// Returns the file's new bytes and state.
    ///
    /// - Parameter base: Returns what a patch copies from, or `nil` if that can't be read.
    /// - Throws: 409 without a base, or 400 if a patch doesn't build what it declares.
    func contents(_ environment: any Environment, base: () async throws -> [UInt8]?) async throws
        -> (text: [UInt8], state: [UInt8])
    {
        var whole = self.bytes
        if self.isPatch {
            guard let base = try await base() else {
                throw Refusal(
                    .conflict, code: "base-gone",
                    "The base can't be read. Send the whole text instead of a patch")
            }
            whole = try await environment.blocking(.compute) {
                Result { try self.output(from: base) }
            }.get()
        }
        return (Array(whole[..<self.textBytes]), Array(whole[self.textBytes...]))
    }

    private func output(from base: [UInt8]) throws -> [UInt8] {
        let output: [UInt8]
        do {
            output = try Patch.apply(
                self.bytes, to: base, outputBytes: self.textBytes + self.stateBytes)
        } catch { throw Refusal.invalidPatch("\(error)") }
        guard SHA256.hash(output) == self.sha256 else {
            throw Refusal.invalidPatch("its output doesn't match sha256")
        }
        return output
    }
}

extension Refusal {
    static let tooLargeToEdit = Refusal(
        .bodyTooLarge, status: .contentTooLarge,
        "A file that is edited, and its editing state, may each have at most 4 MiB")

    /// Refuses a patch that is malformed, or doesn't fit its base.
    package static func invalidPatch(_ reason: String) -> Refusal {
        Refusal(.badRequest, code: "invalid-patch", "The patch is invalid: \(reason)")
    }
}
