import FileClient
import IORuntime
import Primitives
import Synchronization

/// Shows a transfer's progress and per-file events on standard error: as a bar on a terminal,
/// otherwise as a line every few seconds.
final class ProgressDisplay: Sendable {
    private let environment: RealEnvironment
    let progress: TransferProgress
    private let isQuiet: Bool
    private let isTerminal = Terminal.isTerminal(.errors)
    private let state: Mutex<State>

    private struct State {
        var text: TransferText
        var isBarShown = false
        var isEnded = false
        /// The first error that was reported.
        var error: FileClientError?
        /// The local entries that are in the way. Each fails all files of a folder of its name.
        var obstacles: Set<[UInt8]> = []
        /// The source folder, if repeating the command wouldn't resume it.
        var folder: String?
    }

    private static let barInterval: Duration = .milliseconds(200)
    private static let lineInterval: Duration = .seconds(10)
    private static let clearLine = "\r\u{1B}[K"

    init(
        _ verb: String, noun: String = "file", _ progress: TransferProgress, isQuiet: Bool,
        _ environment: RealEnvironment
    ) {
        self.environment = environment
        self.progress = progress
        self.isQuiet = isQuiet
        self.state = Mutex(State(text: TransferText(verb, noun: noun, start: environment.now)))
    }

    func begin() {
        let loop = self.environment.loops[0]
        let interval = self.isTerminal ? Self.barInterval : Self.lineInterval
        loop.spawn {
            while self.show() {
                do { try await loop.sleep(for: interval) } catch { return }
            }
        }
    }

    /// Shows an event about one file. With `--quiet`, shows only failures.
    func report(_ event: TransferEvent) {
        switch event {
        case .failed(let error):
            let isNew = self.state.withLock { state in
                state.error = state.error ?? error
                guard case .blockedByEntry(let path, _) = error else { return true }
                return state.obstacles.insert(Array(path.utf8)).inserted
            }
            if isNew { self.say("error: \(error)") }
        case .skipped(let path, .directory):
            if !self.isQuiet { self.say("skipped \(path): uploaders cannot add empty folders") }
        case .skipped(let path, let kind):
            let what = kind == .symbolicLink ? "a symbolic link" : "not a regular file"
            if !self.isQuiet { self.say("skipped \(path): \(what)") }
        case .notPrivate(let path): self.say("warning: couldn't make \(path) owner-only")
        }
    }

    /// Clears the bar and prints the summary.
    ///
    /// - Parameter showsResumeHint: Whether to also say what the next run can resume.
    func end(showsResumeHint: Bool = true) {
        let counts = self.progress.counts
        let summary = self.state.withLock { state in
            state.isEnded = true
            return state.text.summary(counts, at: self.environment.now)
        }
        // If nothing was transferred or skipped, the error message is enough.
        let total = counts.filesDone + counts.filesUnchanged + counts.filesSkipped
        let isEmpty = counts.files == 0 || (total == 0 && counts.filesFailed <= 1)
        self.say(self.isQuiet || (isEmpty && counts.itemsIgnored == 0) ? nil : summary)
        if showsResumeHint, !self.isQuiet, let hint = self.resumeHint { self.say(hint) }
    }

    /// Warns if the transfer found no files, which may be a mistake in the arguments.
    func warnIfNoFiles() {
        let counts = self.progress.counts
        guard !self.isQuiet, counts.files == 0, counts.foldersDone == 0, counts.isTotalKnown
        else { return }
        self.say("no files were found, or all were excluded")
    }

    /// Describes what the next run can resume, or `nil` if there is nothing.
    var resumeHint: String? {
        let counts = self.progress.counts
        guard let folder = self.state.withLock({ $0.folder }),
            counts.filesDone + counts.filesUnchanged < counts.files
        else { return TransferText.resumeHint(counts) }
        return "to resume, run the command again with '\(folder.withoutTrailingSlash)/.' as SRC"
    }

    /// Makes the hint name a folder's contents; see `CopyTarget.changesOnRepeat`.
    func resume(withContentsOf folder: String) { self.state.withLock { $0.folder = folder } }

    var exitStatus: Int32 {
        ExitStatus.of(self.progress.counts, first: self.state.withLock { $0.error })
    }

    /// Updates the display. Returns `false` once the transfer has ended.
    private func show() -> Bool {
        let counts = self.progress.counts
        let columns = Terminal.width(.errors) ?? 80
        return self.state.withLock { state in
            guard !state.isEnded else { return false }
            let isFirst = state.text.bytesPerSecond == nil
            state.text.sample(counts, at: self.environment.now)
            guard !self.isQuiet else { return true }
            if self.isTerminal {
                state.isBarShown = true
                let bar = state.text.bar(counts, columns: columns)
                Terminal.write(Self.clearLine + bar, to: .errors)
            } else if !isFirst {
                Terminal.write(state.text.line(counts) + "\n", to: .errors)
            }
            return true
        }
    }

    private func say(_ line: String?) {
        let text = line.map { TransferText.printable($0) + "\n" } ?? ""
        self.state.withLock { state in
            let clearing = state.isBarShown ? Self.clearLine : ""
            state.isBarShown = false
            Terminal.write(clearing + text, to: .errors)
        }
    }
}
