internal import CNghttp2
import HTTPSyntax
import Primitives

/// The server side of an nghttp2 session, which does framing, HPACK and flow control without I/O.
/// It reports to its connection during `receive` and `nextOutput`.
///
/// Results of `nghttp2_submit_*` and the like are ignored: they fail only if memory is exhausted
/// or the stream has closed, which is reported separately.
final class HTTP2Session {
    /// The error codes that this server sends (RFC 9113 §7).
    enum Code: UInt32 {
        case noError = 0
        case internalError = 2
        case refusedStream = 7
        case enhanceYourCalm = 11
    }

    private let session: OpaquePointer

    /// The CONTINUATION frames allowed after one HEADERS frame.
    private static let maxContinuations = 8
    /// The resets that a client may send at once, and then per second.
    private static let maxResetBurst: UInt64 = 1_000
    private static let maxResetsPerSecond: UInt64 = 33

    /// Creates a session and queues the server's preface.
    init(maxStreams: Int, maxHeadBytes: Int) {
        var callbacks: OpaquePointer?
        var options: OpaquePointer?
        var session: OpaquePointer?
        invariant(
            nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&options) == 0,
            "nghttp2 is out of memory")
        defer {
            nghttp2_session_callbacks_del(callbacks)
            nghttp2_option_del(options)
        }
        Self.setReceiveCallbacks(callbacks)
        Self.setSendCallbacks(callbacks)
        nghttp2_option_set_no_auto_window_update(options, 1)
        nghttp2_option_set_no_closed_streams(options, 1)
        // These two also keep us from linking to a library that is open to CVE-2024-28182
        // (CONTINUATION flood) or CVE-2023-44487 (rapid reset).
        nghttp2_option_set_max_continuations(options, Self.maxContinuations)
        nghttp2_option_set_stream_reset_rate_limit(
            options, Self.maxResetBurst, Self.maxResetsPerSecond)
        nghttp2_session_server_new2(&session, callbacks, nil, options)
        guard let session else { brokenInvariant("nghttp2 is out of memory") }
        self.session = session

        let settings = [
            (NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, maxStreams),
            (NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, maxHeadBytes),
            (NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1),
        ].map { nghttp2_settings_entry(settings_id: Int32($0.0.rawValue), value: UInt32($0.1)) }
        nghttp2_submit_settings(session, 0, settings, settings.count)
        // Only the streams' windows hold a client back. If the connection's did, requests that
        // aren't reading their bodies yet would block those that are.
        self.setWindow(of: 0, to: 1 << 30)
    }

    deinit { nghttp2_session_del(self.session) }

    /// Sets the connection to report to, which must own the session.
    func attach(_ connection: HTTP2Connection) {
        nghttp2_session_set_user_data(self.session, Unmanaged.passUnretained(connection).toOpaque())
    }

    // MARK: Input and output

    /// Processes input. Returns false after an error that leaves the session unusable.
    func receive(_ bytes: UnsafeRawBufferPointer) -> Bool {
        let start = bytes.baseAddress?.assumingMemoryBound(to: UInt8.self)
        return nghttp2_session_mem_recv(self.session, start, bytes.count) >= 0
    }

    /// Returns bytes to send, which are valid until the next call, or `nil` after an error that
    /// leaves the session unusable. DATA frames go to `HTTP2Connection.send` instead.
    func nextOutput() -> UnsafeBufferPointer<UInt8>? {
        var start: UnsafePointer<UInt8>?
        let count = nghttp2_session_mem_send(self.session, &start)
        return count < 0 ? nil : UnsafeBufferPointer(start: start, count: count)
    }

    /// The number of frames other than DATA that are waiting to be sent.
    var queuedFrameCount: Int { nghttp2_session_get_outbound_queue_size(self.session) }

    /// Whether a GOAWAY has ended the session, and nothing is left to send.
    var isFinished: Bool {
        nghttp2_session_want_read(self.session) == 0
            && nghttp2_session_want_write(self.session) == 0
    }

    /// Sends GOAWAY. The open streams continue.
    func goAway() {
        let last = nghttp2_session_get_last_proc_stream_id(self.session)
        nghttp2_submit_goaway(self.session, 0, last, Code.noError.rawValue, nil, 0)
    }

    /// Sends GOAWAY and ignores all further input. It must not be called during `receive`.
    func terminate(_ code: Code) { nghttp2_session_terminate_session(self.session, code.rawValue) }

    // MARK: Streams

    /// Lets a stream take turns with the others, whatever priority the client asks for. By default,
    /// a large download would delay all later responses (RFC 9218 §10).
    func shareBandwidth(with id: Int32) {
        var priority = nghttp2_extpri(urgency: UInt32(NGHTTP2_EXTPRI_DEFAULT_URGENCY), inc: 1)
        nghttp2_session_change_extpri_stream_priority(self.session, id, &priority, 1)
    }

    /// Sets the receive window of a stream, or of the connection for the ID 0.
    func setWindow(of id: Int32, to sizeBytes: Int) {
        nghttp2_session_set_local_window_size(self.session, 0, id, Int32(sizeBytes))
    }

    /// Returns bytes that the responder has read to the stream's window.
    func consume(_ count: Int, of id: Int32) {
        nghttp2_session_consume_stream(self.session, id, count)
    }

    func sendInterim(_ head: HTTP2ResponseHead, on id: Int32) {
        Self.withHeaders(of: head) { nghttp2_submit_headers(self.session, 0, id, nil, $0, $1, nil) }
    }

    /// Queues a response. Its body is taken from `HTTP2Stream.unsent`.
    func respond(_ head: HTTP2ResponseHead, on id: Int32, hasBody: Bool) {
        var body = nghttp2_data_provider()
        body.read_callback = { _, id, _, limit, flags, _, owner in
            guard let stream = HTTP2Session.connection(owner).streams[id],
                stream.unsent.count > 0 || stream.isResponseComplete
            else { return Int(NGHTTP2_ERR_DEFERRED.rawValue) }
            flags?.pointee |= NGHTTP2_DATA_FLAG_NO_COPY.rawValue
            if stream.isResponseComplete, stream.unsent.count <= limit {
                flags?.pointee |= NGHTTP2_DATA_FLAG_EOF.rawValue
            }
            return min(limit, stream.unsent.count)
        }
        Self.withHeaders(of: head) {
            hasBody
                ? nghttp2_submit_response(self.session, id, $0, $1, &body)
                : nghttp2_submit_response(self.session, id, $0, $1, nil)
        }
    }

    /// Reports that more of a response's body, or its end, is available.
    func resume(_ id: Int32) { nghttp2_session_resume_data(self.session, id) }

    func reset(_ id: Int32, _ code: Code) {
        nghttp2_submit_rst_stream(self.session, 0, id, code.rawValue)
    }

    /// Passes the headers to `submit`. nghttp2 copies them, and converts names to lower case.
    private static func withHeaders(
        of head: HTTP2ResponseHead, _ submit: ([nghttp2_nv], Int) -> Int32
    ) {
        head.bytes.withUnsafeBufferPointer { bytes in
            guard let start = UnsafeMutablePointer(mutating: bytes.baseAddress) else { return }
            let headers = head.headers.map { name, value in
                nghttp2_nv(
                    name: start + name.lowerBound, value: start + value.lowerBound,
                    namelen: name.count, valuelen: value.count, flags: 0)
            }
            _ = submit(headers, headers.count)
        }
    }

    // MARK: Callbacks

    private static func connection(_ owner: UnsafeMutableRawPointer?) -> HTTP2Connection {
        guard let owner else { brokenInvariant("a session is attached before it is used") }
        return Unmanaged<HTTP2Connection>.fromOpaque(owner).takeUnretainedValue()
    }

    /// Whether a frame is the last one in its direction of a stream.
    private static func endsStream(_ header: nghttp2_frame_hd) -> Bool {
        (header.type == NGHTTP2_DATA.rawValue || header.type == NGHTTP2_HEADERS.rawValue)
            && UInt32(header.flags) & NGHTTP2_FLAG_END_STREAM.rawValue != 0
    }

    private static func setReceiveCallbacks(_ callbacks: OpaquePointer?) {
        nghttp2_session_callbacks_set_on_begin_frame_callback(callbacks) { _, _, owner in
            HTTP2Session.connection(owner).budget.frameReceived()
            return 0
        }
        nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks) { _, _, owner in
            HTTP2Session.connection(owner).headersBegan()
            return 0
        }
        nghttp2_session_callbacks_set_on_header_callback(callbacks) {
            _, _, name, nameCount, value, valueCount, _, owner in
            let isTolerable = HTTP2Session.connection(owner).headerReceived(
                name: UnsafeRawBufferPointer(start: name, count: nameCount),
                value: UnsafeRawBufferPointer(start: value, count: valueCount))
            return isTolerable ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE.rawValue
        }
        nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks) {
            session, _, id, bytes, count, owner in
            nghttp2_session_consume_connection(session, count)
            let connection = HTTP2Session.connection(owner)
            connection.budget.bodyMoved(count)
            connection.streams[id]?.received(UnsafeRawBufferPointer(start: bytes, count: count))
            return 0
        }
        nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks) { _, frame, owner in
            guard let frame else { return 0 }
            let (connection, header) = (HTTP2Session.connection(owner), frame.pointee.hd)
            let isLast = HTTP2Session.endsStream(header)
            if header.type == NGHTTP2_HEADERS.rawValue,
                frame.pointee.headers.cat == NGHTTP2_HCAT_REQUEST
            {
                connection.requestReceived(on: header.stream_id, hasBody: !isLast)
            }
            if isLast { connection.streams[header.stream_id]?.requestEnded() }
            return 0
        }
        nghttp2_session_callbacks_set_on_stream_close_callback(callbacks) { _, id, _, owner in
            HTTP2Session.connection(owner).streams[id]?.closed()
            return 0
        }
    }

    private static func setSendCallbacks(_ callbacks: OpaquePointer?) {
        nghttp2_session_callbacks_set_send_data_callback(callbacks) {
            _, frame, header, count, _, owner in
            guard let frame else { return NGHTTP2_ERR_CALLBACK_FAILURE.rawValue }
            let hasSpace = HTTP2Session.connection(owner).send(
                count, of: frame.pointee.hd.stream_id,
                after: UnsafeBufferPointer(start: header, count: 9))
            return hasSpace ? 0 : NGHTTP2_ERR_PAUSE.rawValue
        }
        nghttp2_session_callbacks_set_on_frame_send_callback(callbacks) { _, frame, owner in
            guard let header = frame?.pointee.hd, HTTP2Session.endsStream(header) else { return 0 }
            HTTP2Session.connection(owner).streams[header.stream_id]?.responseSent()
            return 0
        }
        nghttp2_session_callbacks_set_on_frame_not_send_callback(callbacks) { _, frame, _, owner in
            // A head that is too large to send would leave the client waiting.
            guard let header = frame?.pointee.hd, header.type == NGHTTP2_HEADERS.rawValue
            else { return 0 }
            HTTP2Session.connection(owner).streams[header.stream_id]?.close()
            return 0
        }
    }
}
