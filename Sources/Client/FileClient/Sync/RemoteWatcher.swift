import APIDocuments
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Synchronization

/// Waits for changes to a remote folder: on a WebSocket, by long polling while that fails, and by
/// a timer if that fails too.
///
/// A background task does the listening, so cancelling a wait keeps the connection and loses no
/// notification. A watcher must be used from its client's event loop, by one task at a time.
package final class RemoteWatcher: Sendable {
    /// The minimum time between two attempts to open a WebSocket.
    private static let reconnectInterval: Duration = .seconds(30)
    /// An edge sends a frame at least every 35 s.
    private static let maxSilence: Duration = .seconds(45)
    /// It is below the idle timeout of most proxies.
    private static let pollSeconds = 55
    /// The time that an edge has to respond, besides the duration of a long poll.
    private static let responseTimeout: Duration = .seconds(10)
    /// The least wait after a long poll has failed.
    private static let retryInterval: Duration = .seconds(1)
    /// The longest random wait after a failure, so that a dead edge's clients don't return at once.
    private static let maxJitterMilliseconds: UInt64 = 3_000

    private struct State {
        var listener: (task: SpawnedTask, isSocket: Bool)?
        var lastSocketOpened: Instant?
        var mayHaveChanged = false
        var notifiedChange: ChangeNumber?
        var waiter: UnsafeContinuation<Void, Never>?
    }

    private let folder: RemoteFolder
    private let edges: EdgeClient
    private let state = Mutex(State())

    package init(_ folder: RemoteFolder) {
        self.folder = folder
        self.edges = folder.client.edges
    }

    /// Returns when the folder, or the user's access to it, may have changed, or when the task is
    /// cancelled. The caller should then read the change feed.
    ///
    /// - Parameter change: The folder's change number, as the caller last read it.
    package func wait(after change: ChangeNumber) async {
        self.listen(after: change)
        await withTaskCancellationHandler {
            await withUnsafeContinuation { (waiter: UnsafeContinuation<Void, Never>) in
                let isDue = self.state.withLock { state in
                    if !state.mayHaveChanged, !Task.isCancelled { state.waiter = waiter }
                    return state.waiter == nil
                }
                if isDue { waiter.resume() }
            }
        } onCancel: {
            self.state.withLock { $0.waiter.take() }?.resume()
        }
        if !Task.isCancelled { self.state.withLock { $0.mayHaveChanged = false } }
    }

    /// Returns the change that caused the last notification, once. A caller who has that change,
    /// usually its own, need not read the feed.
    package func takeNotifiedChange() -> ChangeNumber? {
        self.state.withLock { $0.notifiedChange.take() }
    }

    /// Closes the connection. A later wait opens a new one.
    package func close() { self.state.withLock { $0.listener.take() }?.task.cancel() }

    /// Starts the right kind of listener, unless it is running or there is nothing to wait for.
    private func listen(after change: ChangeNumber) {
        let now = self.edges.loop.now
        let state = self.state.withLock { $0 }
        let mayOpen = state.lastSocketOpened.map { now - $0 >= Self.reconnectInterval } ?? true
        let isSocket = mayOpen || state.listener?.isSocket == true
        guard !state.mayHaveChanged, state.listener?.isSocket != isSocket else { return }
        self.close()
        let task = self.edges.loop.spawn {
            if isSocket { await self.readSocket() } else { await self.poll(after: change) }
            guard !Task.isCancelled else { return }
            self.state.withLock { $0.listener = nil }
            self.notify()
        }
        self.state.withLock { state in
            state.listener = (task, isSocket)
            if isSocket { state.lastSocketOpened = now }
        }
    }

    private func notify(of change: ChangeNumber? = nil) {
        let waiter = self.state.withLock { state in
            (state.mayHaveChanged, state.notifiedChange) = (true, change)
            return state.waiter.take()
        }
        waiter?.resume()
    }

    /// Passes on the notifications for the folder, until the WebSocket fails.
    private func readSocket() async {
        let edge = self.folder.client.options.edges[self.edges.attempts().edge]
        let id = self.folder.id(self.folder.number)
        let request = API.waitForChanges.request(query: [("folder", id)], about: id)
        let loop = self.edges.loop
        do {
            try await self.edges.withOwnConnection(for: request, to: edge) { http, request in
                let socket = try await http.openWebSocket(
                    request, to: edge.endpoint, deadline: loop.now + Self.responseTimeout)
                guard let socket else { return }
                defer { socket.close() }
                // A WebSocket reports only what happens after it was opened.
                self.notify()
                var last: FolderChangesDocument.Folder?
                while let text = try await self.nextText(from: socket) {
                    guard let json = JSONValue(Array(text.utf8)),
                        let new = FolderChangesDocument.Folder(json: json),
                        DrivePath(new.id).drive == self.folder.drive
                    else { continue }
                    // With the same number, it is the user's access that has changed.
                    let isEdit = new.id == last?.id && new.change != last?.change
                    self.notify(of: isEdit ? ChangeNumber(new.change) : nil)
                    last = new
                }
            }
        } catch {
            // The next wait polls, or tries another edge.
        }
        await self.pause(atLeast: .zero)
    }

    /// Returns `nil` once the WebSocket is closed, or has been silent for too long.
    private func nextText(from socket: WebSocketConnection) async throws(StreamError) -> String? {
        while case let deadline = socket.lastReceived + Self.maxSilence,
            self.edges.loop.now < deadline
        {
            do throws(StreamError) { return try await socket.nextText(by: deadline) } catch {
                guard error == .deadlineExceeded else { throw error }
            }
        }
        return nil
    }

    /// Returns once the folder has changed, or after one long poll.
    package func poll(after change: ChangeNumber) async {
        let id = self.folder.id(self.folder.number)
        do {
            // This request fails over, and so finds an edge for the long poll.
            let latest = try await self.folder.api.send(
                API.listChanges(query: [("folder", id)], about: id))
            let page = try latest.document(of: API.listChanges)
            guard let current = page.folder.change else { throw self.folder.malformedResponse }
            guard current == change else { return }
            let query = [
                ("folder", id), ("since", page.cursor), ("wait", "\(Self.pollSeconds)"),
                ("limit", "1"),
            ]
            let deadline = self.edges.loop.now + .seconds(Self.pollSeconds) + Self.responseTimeout
            try await self.edges.withOwnConnection(
                for: API.listChanges.request(query: query, about: id), to: latest.edge
            ) { http, request in
                let response = try await http.send(
                    request, to: latest.edge.endpoint, deadline: deadline)
                defer { response.close() }
                guard response.head.status.isSuccess else { throw self.folder.malformedResponse }
            }
        } catch {
            await self.pause(atLeast: Self.retryInterval)
        }
    }

    private func pause(atLeast span: Duration) async {
        let jitter = self.edges.jitter.withLock { $0.next() } % Self.maxJitterMilliseconds
        do { try await self.edges.pause(span + .milliseconds(jitter)) } catch { return }
    }
}
