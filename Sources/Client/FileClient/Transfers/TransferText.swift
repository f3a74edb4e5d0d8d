import Primitives

/// Formats the progress and the summary of a transfer.
package struct TransferText: Sendable {
    private let verb: String
    private let noun: String
    private let start: Instant
    /// The progress samples of the last `rateWindow`, oldest first.
    private var samples: [(at: Instant, bytes: UInt64)] = []

    /// The period over which the rate is averaged.
    package static let rateWindow: Duration = .seconds(10)
    private static let maxSamples = 128
    private static let barColumns = 24

    /// - Parameter verb: The action as a past participle, such as `uploaded`.
    package init(_ verb: String, noun: String = "file", start: Instant) {
        self.verb = verb
        self.noun = noun
        self.start = start
    }

    /// Records the progress. Call it regularly.
    ///
    /// One sample from before `rateWindow` is kept, so that the rate covers the whole window.
    package mutating func sample(_ counts: TransferProgress.Counts, at now: Instant) {
        self.samples.append((now, counts.bytesDone))
        while self.samples.count > Self.maxSamples
            || (self.samples.count > 2 && now - self.samples[1].at >= Self.rateWindow)
        { self.samples.removeFirst() }
    }

    /// The recent transfer rate, or `nil` if there are too few samples.
    package var bytesPerSecond: UInt64? {
        guard let first = self.samples.first, let last = self.samples.last else { return nil }
        let span = (last.at - first.at).wholeNanoseconds
        guard span > 0, last.bytes >= first.bytes else { return nil }
        return UInt64(min(Double(last.bytes - first.bytes) / Double(span) * 1e9, Double(Int64.max)))
    }

    /// Returns a progress line for a log.
    package func line(_ counts: TransferProgress.Counts) -> String {
        let open = counts.isTotalKnown ? "" : "+"
        let finished = counts.filesDone + counts.filesUnchanged
        var parts = ["\(self.verb) \(finished)/\(counts.files)\(open) \(self.noun)s"]
        if counts.bytes > 0 {
            let done = Self.size(counts.bytesDone &+ counts.bytesKept)
            parts.append("\(done) of \(Self.size(counts.bytes))\(open)")
        }
        if counts.bytes > 0, let rate = self.bytesPerSecond {
            parts.append("\(Self.size(rate))/s")
            if counts.isTotalKnown, rate > 0 {
                parts.append("\(Self.span(seconds: self.bytesLeft(counts) / rate)) left")
            }
        }
        if counts.filesFailed > 0 { parts.append("\(counts.filesFailed) failed") }
        return parts.joined(separator: ", ")
    }

    /// Returns a progress bar for a terminal of the given width.
    package func bar(_ counts: TransferProgress.Counts, columns: Int) -> String {
        // Each file counts as an extra kilobyte, so that empty files also advance the bar.
        let whole = counts.bytes &+ UInt64(counts.files) * 1000
        let gone = UInt64(counts.filesDone + counts.filesUnchanged + counts.filesFailed) * 1000
        let done = counts.bytesDone &+ counts.bytesKept &+ counts.bytesFailed &+ gone
        let share = whole == 0 ? 1 : min(1, Double(done) / Double(whole))
        return Self.bar(
            self.line(counts), share: counts.isTotalKnown ? share : nil, columns: columns)
    }

    /// Fits a line to a terminal, and puts a progress bar before it if there is space.
    ///
    /// - Parameter share: The progress from 0 to 1, or `nil` if it is unknown.
    package static func bar(_ line: String, share: Double?, columns: Int) -> String {
        guard let share, columns > line.count + Self.barColumns + 4 else {
            return String(line.prefix(max(0, columns - 1)))
        }
        let filled = Int(share * Double(Self.barColumns))
        return "[" + String(repeating: "#", count: filled)
            + String(repeating: ".", count: Self.barColumns - filled) + "] " + line
    }

    /// Returns the final summary.
    package func summary(_ counts: TransferProgress.Counts, at now: Instant) -> String {
        let seconds = Double((now - self.start).wholeNanoseconds) / 1e9
        let tenths = Int((seconds * 10).rounded())
        var text = "\(self.verb) \(Self.counted(counts.filesDone, self.noun))"
        // A removal transfers no bytes.
        if counts.bytes > 0 { text += ", \(Self.size(counts.bytesDone))" }
        text += " in \(tenths / 10).\(tenths % 10) s"
        let keptInParts = counts.bytesKept - counts.bytesUnchanged
        if keptInParts > 0 { text += "; \(Self.size(keptInParts)) already at the destination" }
        if counts.filesUnchanged > 0 { text += "; \(counts.filesUnchanged) unchanged" }
        let bound = counts.isAborted && !counts.isTotalKnown ? "at least " : ""
        if counts.filesFailed > 0 { text += "; \(bound)\(counts.filesFailed) failed" }
        if counts.filesSkipped > 0 { text += "; \(counts.filesSkipped) skipped" }
        if counts.itemsIgnored > 0 {
            text += "; \(counts.itemsIgnored) ignored (see holdfast help patterns)"
        }
        return text
    }

    /// Returns a hint on how to resume, or `nil` if nothing is resumable.
    package static func resumeHint(_ counts: TransferProgress.Counts) -> String? {
        guard counts.bytesResumable > 0 else { return nil }
        return "\(Self.size(counts.bytesResumable)) of partial transfers kept; "
            + "run the same command again to resume"
    }

    private func bytesLeft(_ counts: TransferProgress.Counts) -> UInt64 {
        let gone = counts.bytesDone &+ counts.bytesKept &+ counts.bytesFailed
        return counts.bytes > gone ? counts.bytes - gone : 0
    }

    /// Returns a count with its noun. `nouns` is the plural, if that isn't formed by adding "s".
    package static func counted(_ count: some BinaryInteger, _ noun: String, _ nouns: String? = nil)
        -> String
    {
        "\(count) \(count == 1 ? noun : nouns ?? noun + "s")"
    }

    /// Formats a size in decimal units, rounded to one decimal place: `999 B`, `1.2 MB`.
    package static func size(_ bytes: UInt64) -> String {
        guard bytes >= 1000 else { return "\(bytes) B" }
        var unit: UInt64 = 1000
        var names = ["kB", "MB", "GB", "TB", "PB", "EB"][...]
        // This counts twentieths, since adding half a tenth to the bytes could overflow.
        var tenths: UInt64 = (bytes / (unit / 20) + 1) / 2
        while names.count > 1, tenths >= 10_000 {
            unit *= 1000
            names.removeFirst()
            tenths = (bytes / (unit / 20) + 1) / 2
        }
        return "\(tenths / 10).\(tenths % 10) \(names.first ?? "")"
    }

    /// Formats a duration: `45 s`, `3 min`, `2 h 5 min`.
    package static func span(seconds: UInt64) -> String {
        switch seconds {
        case ..<100: "\(seconds) s"
        case ..<6000: "\((seconds + 30) / 60) min"
        case ..<360_000: "\(seconds / 3600) h \(seconds % 3600 / 60) min"
        default: "\(seconds / 86_400) d"
        }
    }

    /// Escapes control characters in untrusted text, which could otherwise move the cursor or
    /// overwrite other output.
    package static func printable(_ text: String) -> String {
        // In UTF-8, U+0080 to U+009F begin with 0xc2.
        let isPlain = text.withBytes { $0.allSatisfy { $0 >= 0x20 && $0 != 0x7f && $0 != 0xc2 } }
        if isPlain { return text }
        var shown = ""
        for scalar in text.unicodeScalars {
            if scalar.value < 0x20 || (0x7f...0x9f).contains(scalar.value) {
                shown += "\\u{\(String(scalar.value, radix: 16))}"
            } else {
                shown.unicodeScalars.append(scalar)
            }
        }
        return shown
    }
}
