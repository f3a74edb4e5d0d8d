import Formats
import IORuntime
import Primitives
import SyncAgent
import SyncPlan

/// The control socket of the process that syncs a folder. Each connection carries one request, and
/// one `SyncReport` in response.
struct SyncControl: Sendable {
    enum Request: Codable, Equatable {
        case status
        /// Restart the agent with the saved settings, or exit if there are none.
        case reload
        case verify
        /// Like `verify`, but also read every file.
        case compareContents
        case answer(id: String, Question.Answer)
        /// Remove the notices about hidden changes.
        case dismiss
        /// Upload the formerly ignored files at or below a path relative to the folder.
        case upload(String)
        /// Add the state of a relative path to the report.
        case state(String)
    }

    private let socket: UnixSocket
    private let environment: RealEnvironment
    private let path: String

    private static let requestTimeout: Duration = .seconds(1)
    private static let maxMessageBytes = 4 << 20

    init(_ folder: SyncedFolder, _ registry: SyncRegistry) {
        self.socket = UnixSocket(in: registry.directory(of: folder), registry.environment)
        self.environment = registry.environment
        self.path = folder.path
    }

    /// Sends a request. Returns `nil` if no process is syncing the folder.
    ///
    /// - Parameter timeout: The default allows for an agent that takes long to stop.
    func send(_ request: Request, timeout: Duration = .seconds(30)) async throws -> SyncReport? {
        let deadline = self.environment.now + timeout
        do throws(StreamError) {
            let stream = try await self.socket.connect()
            defer { stream.close() }
            try await stream.write(Array(JSONLine.text(request).utf8), by: deadline)
            stream.finishWriting()
            return JSONValue(try await Self.read(stream, by: deadline))?.decode(as: SyncReport.self)
        } catch .deadlineExceeded {
            throw CommandError.failed("the process that syncs \(self.path) is not responding")
        } catch {
            return nil
        }
    }

    /// Opens the socket. The caller holds the folder's lock.
    func listen() async throws -> any Listener {
        do { return try await self.socket.listen() } catch {
            throw CommandError.failed("cannot create the control socket: \(error)")
        }
    }

    /// Responds to one request at a time, until the listener is closed or `respond` throws.
    func serve(
        _ listener: any Listener, _ respond: (Request) async throws -> SyncReport
    ) async throws {
        while true {
            let stream: any ByteStream
            do { stream = try await listener.accept() } catch {
                if error == .closed { return }
                throw CommandError.failed("the control socket failed: \(error)")
            }
            defer { stream.close() }
            guard let request = await self.request(from: stream) else { continue }
            let response = Array(JSONLine.text(try await respond(request)).utf8)
            do {
                try await stream.write(response, by: self.environment.now + Self.requestTimeout)
            } catch {
                // The command that asked was interrupted.
            }
        }
    }

    private func request(from stream: any ByteStream) async -> Request? {
        do {
            let bytes = try await Self.read(stream, by: self.environment.now + Self.requestTimeout)
            return JSONValue(bytes)?.decode(as: Request.self)
        } catch { return nil }
    }

    /// Reads to the end of the stream, or until there are `maxMessageBytes`.
    private static func read(
        _ stream: any ByteStream, by deadline: Instant
    ) async throws(StreamError) -> [UInt8] {
        let buffer = AlignedBuffer(capacityBytes: AlignedBuffer.alignmentBytes)
        var message: [UInt8] = []
        while message.count < Self.maxMessageBytes {
            switch try stream.readNow(into: buffer.bytes) {
            case nil: try await stream.readable(by: deadline)
            case 0: return message
            case let count?: message += buffer.bytes.prefix(count)
            }
        }
        return message
    }
}
