internal import COpenSSL

/// OpenSSL's thread-local error queue. It must be cleared after every failure, or the next call on
/// the thread would report another connection's error.
enum OpenSSLErrors {
    /// Looks first, because clearing frees the strings of all 16 entries, even of empty ones.
    static func clear() { if ERR_peek_error() != 0 { ERR_clear_error() } }

    /// Returns the reason for the first queued error, and clears the queue.
    static func takeReason() -> String? {
        let code = ERR_get_error()
        defer { ERR_clear_error() }
        guard code != 0, let reason = ERR_reason_error_string(code) else { return nil }
        return String(cString: reason)
    }
}
