import CLinux
import Glibc
import Primitives

/// Starts the threads of event loops, pools and DNS lookups. No other code starts threads.
enum PosixThread {
    @Memberwise private final class Work: Sendable {
        let name: String
        let body: @Sendable () -> Void
    }

    /// Runs `body` on a new detached thread. `name` is truncated to 15 characters.
    static func start(name: String, _ body: @escaping @Sendable () -> Void) {
        let work = Unmanaged.passRetained(Work(name: String(name.prefix(15)), body: body))
        var thread = pthread_t()
        let result = pthread_create(
            &thread, nil,
            { context in
                guard let context else { return nil }
                let work = Unmanaged<Work>.fromOpaque(context).takeRetainedValue()
                holdfast_name_thread(work.name)
                work.body()
                return nil
            }, work.toOpaque())
        invariant(result == 0, "cannot start thread \(name) (errno \(result))")
        pthread_detach(thread)
    }
}
