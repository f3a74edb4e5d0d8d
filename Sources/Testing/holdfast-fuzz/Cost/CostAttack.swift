import Primitives
import RequestSamples
import SimulatedRuntime

/// A way to enlarge one word of a sample request. Its number determines it.
struct CostAttack {
    /// A sample request.
    struct Target {
        let text: [UInt8]
        let words: [RequestWord]
        /// The header lines of all samples, since a route may read more than its own sample has.
        let otherHeaders: [[UInt8]]
    }

    private enum Position: CaseIterable { case replacing, before, after }

    /// Each size is just below a common limit. Growing in steps finds the largest accepted value,
    /// and finds quadratic time before it takes minutes.
    private static let allSizes = [
        240, 960, 3_900, 15_000, 62_000, 250_000, 1_000_000, 4_000_000, 8_000_000,
    ]

    /// What an item's number and separator add to it.
    private static let numberingBytes = 5

    let number: UInt32
    private(set) var sizes: [Int]
    private var text: [UInt8]
    private var word: RequestWord
    private var hostile = HostileText.marks
    private var position = Position.replacing
    private var isEscaped = false
    private var repetition: (item: RequestWord.Item, maxCount: Int, isNumbered: Bool)?
    private var option = ""

    /// The index of a word replaces that word with marks. Any larger number is a random seed.
    init(_ number: UInt32, on target: Target) {
        (self.number, self.text) = (number, target.text)
        self.word = target.words[Int(number) % target.words.count]
        self.sizes = [3_900, self.word.syntax == .target ? 15_000 : 60_000]
        guard number >= target.words.count else { return }
        var random = SeededGenerator(seed: UInt64(number))
        if self.word.isName { self.word = sample(random.pick(target.words)) }
        if random.chance(0.15) {
            let end = self.text.offset(of: "||") ?? self.text.count
            self.text.insert(
                contentsOf: [UInt8(ascii: "|")] + sample(random.pick(target.otherHeaders)), at: end)
            self.word = sample(
                random.pick(
                    RequestWord.all(in: self.text).filter { $0.section.lowerBound == end + 1 }))
        }
        if random.chance(0.15) { self.option = random.chance(0.5) ? "|@as: nobody" : "|@to: cache" }
        let isNumber = self.text[self.word.range].prefix(4).allSatisfy("0123456789".utf8.contains)
        if random.chance(isNumber ? 0.5 : 0.03) {
            (self.hostile, self.sizes) = (sample(random.pick(HostileText.numbers)), [0])
            return
        }
        self.hostile = sample(
            random.pick(random.chance(0.5) ? HostileText.unicode : HostileText.ascii))
        self.position = sample(random.pick(Position.allCases))
        self.isEscaped = random.chance(0.25)
        if random.chance(0.4) {
            let item = sample(random.pick(self.word.items(in: self.text)))
            self.repetition = (item, sample(random.pick([9, 99, 999, 9_999])), random.chance(0.7))
            if random.chance(0.4) {
                (self.hostile, self.position) = (HostileText("nothing", ""), .after)
            }
        }
        let sizeCount =
            switch self.word.syntax {
            case .target: 4
            case .header: 5
            case .json, .xml, .other: random.chance(0.05) ? 9 : 7
            }
        self.sizes = Array(Self.allSizes.prefix(sizeCount))
    }

    /// The route and the text before the word. Attacks that share it probably reach the same code.
    var location: [UInt8] {
        let target = self.text.drop { $0 != UInt8(ascii: " ") }.prefix { $0 != UInt8(ascii: "|") }
        let before = Array(self.text[self.word.section.lowerBound..<self.word.range.lowerBound])
        return switch self.word.syntax {
        case .target: before
        // The routes of an API share the code for most headers.
        case .header: target.prefix(4) + before
        case .json, .xml, .other: target + before
        }
    }

    /// The attacked word and the text before it.
    private var field: String {
        let (section, range) = (self.word.section, self.word.range)
        let isHeader = self.word.syntax == .header
        let start = isHeader ? section.lowerBound : max(section.lowerBound, range.lowerBound - 24)
        let (before, word) = (
            self.text[start..<range.lowerBound].prefix(60), self.text[range].prefix(24)
        )
        return String(
            decoding: (before + "«".utf8 + word + "»".utf8).filter { $0 >= 32 }, as: UTF8.self)
    }

    var summary: String {
        let items = self.repetition.map { ", in up to \($0.maxCount) items" } ?? ""
        let text = (self.isEscaped ? "escaped " : "") + self.hostile.name
        return "\(text) \(self.position) \(self.field)\(items)\(self.option)"
    }

    /// Returns the time that the repeated items of a body may take. A form's files are stored as
    /// they arrive, also if it is refused in the end.
    func timeForItems(size: Int, isAccepted: Bool) -> Duration {
        let count = min(self.itemCount(size: size), CostLimit.maxItemCount)
        return switch self.word.syntax {
        case .target, .header: .zero
        case .json, .xml: isAccepted ? CostLimit.timePerItem * count : .zero
        case .other: CostLimit.timePerFormFile * count
        }
    }

    private func itemCount(size: Int) -> Int {
        guard let (item, maxCount, _) = self.repetition else { return 1 }
        return max(1, min(maxCount, size / (item.range.count + Self.numberingBytes)))
    }

    /// Returns the request, enlarged by about `size` bytes.
    func request(size: Int) -> [UInt8] {
        let (word, item) = (self.word.range, self.repetition?.item.range ?? self.word.range)
        let count = self.itemCount(size: size)
        var before = Array(
            self.text[
                item.lowerBound..<(self.position == .after ? word.upperBound : word.lowerBound)])
        var after = Array(
            self.text[
                (self.position == .before ? word.lowerBound : word.upperBound)..<item.upperBound])
        if self.word.syntax == .xml, self.word.isName {
            // An empty element goes before this one, whose end tag would no longer match.
            after = Array("/><".utf8) + self.text[word.lowerBound..<item.upperBound]
        }
        before += self.hostile.bytes(
            max(0, size / count - item.count - Self.numberingBytes),
            escapedFor: self.isEscaped ? self.word.syntax : nil)
        let separator = Array((self.repetition?.item.separator ?? "").utf8)
        var request = Array(self.text[..<item.lowerBound])
        for index in 0..<count {
            if index > 0 { request += separator }
            request += before
            if self.repetition?.isNumbered == true { request += String(index).utf8 }
            request += after
        }
        request += self.text[item.upperBound...]
        request.insert(contentsOf: self.option.utf8, at: request.offset(of: "||") ?? request.count)
        return request
    }
}
