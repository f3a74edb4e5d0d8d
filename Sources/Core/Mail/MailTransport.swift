import Primitives
import Telemetry

/// Hands messages to a mail server, always over TLS with a verified certificate.
public protocol MailTransport: Sendable {
    /// Returns once the server has accepted the message. After an error it may have, too.
    ///
    /// It takes at most `timeout`, and occupies no thread that anything else needs.
    ///
    /// - Throws: `MailError` if the connection fails, or the server refuses the login or the
    ///   message.
    func send(_ message: MailMessage, to server: MailServer, timeout: Duration)
        async throws(MailError)
}

/// An SMTP server, and how to connect to it.
@Memberwise public struct MailServer: Sendable {
    /// The name that its certificate must have.
    public let host: String
    /// The IP address to connect to. The caller has checked it, so `host` is never resolved.
    public let address: String
    public let port: UInt16
    /// Whether the connection begins with TLS (RFC 8314). Otherwise STARTTLS is required.
    public let hasImplicitTLS: Bool
    /// Empty if the server needs no authentication.
    public let username: String
    public let password: Redacted<String>
    /// Certificates in PEM that are trusted in addition to the system's.
    public let authorities: String
}

/// Why a message wasn't sent. It has none of the server's text, which may be anybody's.
public enum MailError: Error, Equatable, Sendable, CustomStringConvertible {
    case libraryMissing
    case unreachable
    case timedOut
    /// The server doesn't offer STARTTLS, or the handshake failed.
    case noTLS
    case untrustedCertificate
    case wrongPassword
    /// The server refused the session or the sender with this reply code. A retry may succeed.
    case refused(code: Int)
    /// The server works, but refused this recipient or message. A retry may succeed.
    case deferred(code: Int)
    /// The server will never accept this recipient or message.
    case rejected(code: Int)
    case failed(curlCode: Int)

    public var description: String {
        switch self {
        case .libraryMissing: "libcurl is missing. Install libcurl4 on the meta nodes"
        case .unreachable: "Can't connect to the mail server. Check the host, port and firewall"
        case .timedOut: "The mail server didn't respond in time. Check the port and the encryption"
        case .noTLS:
            "Can't start TLS with the mail server. Port 587 usually needs starttls, and 465 tls"
        case .untrustedCertificate:
            "The mail server's certificate is expired, for another host, or from an unknown "
                + "authority. An operator can add one: holdfast config set network ca+=@FILE"
        case .wrongPassword: "The mail server refused the username or password"
        case .refused(let code), .deferred(let code):
            "The mail server replied with SMTP code \(code). Check the username, the password and "
                + "the sender's address"
        case .rejected(let code):
            "The mail server rejected the recipient or the message with SMTP code \(code)"
        case .failed(let code): "The connection to the mail server failed (libcurl error \(code))"
        }
    }
}
