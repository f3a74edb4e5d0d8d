import CLinux
import Glibc

/// The standard streams of a command-line program.
public enum Terminal {
    public enum Stream: Sendable {
        case output
        case errors
        fileprivate var number: Int32 {
            switch self {
            case .output: STDOUT_FILENO
            case .errors: STDERR_FILENO
            }
        }
    }

    public static func isTerminal(_ stream: Stream) -> Bool { isatty(stream.number) == 1 }

    /// Returns the width in columns, or `nil` if the stream is not a terminal.
    public static func width(_ stream: Stream) -> Int? {
        let columns = holdfast_terminal_columns(stream.number)
        return columns > 0 ? Int(columns) : nil
    }

    /// Reads `count` bytes from standard input, blocking as necessary. The result is short only at
    /// the end of the input, and `nil` on an error.
    public static func readInput(_ count: Int) -> [UInt8]? {
        var isBroken = false
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            while filled < count {
                let destination = UnsafeMutableRawBufferPointer(
                    rebasing: UnsafeMutableRawBufferPointer(buffer)[filled...])
                let got = Glibc.read(STDIN_FILENO, destination.baseAddress, destination.count)
                if got == 0 { return }
                if got > 0 {
                    filled += got
                } else if errno == EAGAIN {
                    // Another program that shares the input has set O_NONBLOCK.
                    usleep(1000)
                } else if errno != EINTR {
                    isBroken = true
                    return
                }
            }
        }
        return isBroken ? nil : bytes
    }

    /// Reads a line, after a prompt if the input is a terminal. A secret is not echoed. Returns
    /// `nil` at the end of the input.
    public static func ask(_ prompt: String, isSecret: Bool) -> String? {
        var settings = termios()
        guard tcgetattr(STDIN_FILENO, &settings) == 0 else { return readLine() }
        var silent = settings
        silent.c_lflag = silent.c_lflag & ~tcflag_t(ECHO) | tcflag_t(ECHONL)
        // This discards pending input, so it must precede the prompt.
        if isSecret { tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent) }
        defer { tcsetattr(STDIN_FILENO, TCSAFLUSH, &settings) }
        Self.write(prompt, to: .errors)
        return readLine()
    }

    /// Writes all of `text`, blocking as necessary. Returns false on an error, such as a closed
    /// pipe or a full disk.
    @discardableResult
    public static func write(_ text: String, to stream: Stream) -> Bool {
        Self.write(Array(text.utf8), to: stream)
    }

    @discardableResult
    public static func write(_ bytes: [UInt8], to stream: Stream) -> Bool {
        bytes.withUnsafeBytes { buffer in
            var rest = buffer[...]
            while !rest.isEmpty {
                let count = Glibc.write(
                    stream.number, UnsafeRawBufferPointer(rebasing: rest).baseAddress, rest.count)
                if count >= 0 {
                    rest = rest.dropFirst(count)
                } else if errno == EAGAIN {
                    // Another program has left the terminal in non-blocking mode.
                    usleep(1000)
                } else if errno != EINTR {
                    return false
                }
            }
            return true
        }
    }
}
