// CurlMail implements `MailTransport` with libcurl. `CurlMailTransport` is its only type.

import CCurlShim
import Mail
import Primitives
import Telemetry

/// Sends each message on a connection and a thread of its own. The caller limits their number.
public struct CurlMailTransport: MailTransport {
    private final class Caller {
        let continuation: UnsafeContinuation<MailError?, Never>
        init(_ continuation: UnsafeContinuation<MailError?, Never>) {
            self.continuation = continuation
        }
    }

    public init() {}

    public func send(_ message: MailMessage, to server: MailServer, timeout: Duration)
        async throws(MailError)
    {
        func bracketed(_ host: String) -> String { host.containsByte(":") ? "[\(host)]" : host }
        // The path is the name in EHLO. Servers refuse a machine's name if it has no domain.
        let url =
            (server.hasImplicitTLS ? "smtps://" : "smtp://")
            + "\(bracketed(server.host)):\(server.port)/\(message.sender.domain)"
        let error = await withUnsafeContinuation { continuation in
            holdfast_smtp_send(
                url, "::\(bracketed(server.address)):\(server.port)", server.username,
                server.password.secret, server.authorities, "<\(message.sender)>",
                "<\(message.recipient)>", String(repairing: message.bytes),
                max(1, Int(timeout.wholeNanoseconds / 1_000_000)),
                { context, result, code, reply in
                    guard let context else { return }
                    Unmanaged<Caller>.fromOpaque(context).takeRetainedValue().continuation
                        .resume(returning: MailError(result, code: Int(code), reply: reply))
                }, Unmanaged.passRetained(Caller(continuation)).toOpaque())
        }
        if let error { throw error }
    }
}

extension MailError {
    fileprivate init?(_ result: SMTPResult, code: Int, reply: Int) {
        switch result {
        case .sent: return nil
        case .noLibrary: self = .libraryMissing
        case .unreachable: self = .unreachable
        case .timedOut: self = .timedOut
        case .noTLS: self = .noTLS
        case .untrusted: self = .untrustedCertificate
        case .denied: self = .wrongPassword
        // 530 and 554 for a recipient usually mean that our own settings are wrong.
        case .badRecipient where reply >= 500 && reply != 530 && reply != 554,
            .badMessage where reply >= 500:
            self = .rejected(code: reply)
        // With 421, the server is shutting down (RFC 5321 §3.8).
        case .badRecipient where reply >= 400 && reply != 421 && reply != 530,
            .badMessage where reply >= 400 && reply != 421:
            self = .deferred(code: reply)
        case .badRecipient, .badMessage, .failed:
            self = reply >= 400 ? .refused(code: reply) : .failed(curlCode: code)
        }
    }
}
