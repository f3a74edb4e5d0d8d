import Wire

/// Finds the lifecycle rules that select each of many versions. It numbers the rules' tags once, so
/// that their bytes aren't compared for every pair of a rule and a version.
struct RuleSelector {
    private let rules: [(rule: LifecycleRule, tags: [Int])]
    private let numbers: [[UInt8]: Int]

    init(_ rules: [LifecycleRule]) {
        var numbers: [[UInt8]: Int] = [:]
        func number(_ tag: ObjectTag) -> Int {
            let bytes = tag.encoded
            let number = numbers[bytes] ?? numbers.count
            numbers[bytes] = number
            return number
        }
        self.rules = rules.map { ($0, $0.filter.tags.map(number)) }
        self.numbers = numbers
    }

    func rules(selecting version: ObjectVersion) -> [LifecycleRule] {
        var tags: [Int] = []
        if case .object(let head) = version, !self.numbers.isEmpty {
            tags = head.attributes.controls.tags.compactMap { self.numbers[$0.encoded] }
        }
        return self.rules.compactMap { rule, needed in
            rule.filter.selects(version, hasTags: needed.allSatisfy(tags.contains)) ? rule : nil
        }
    }
}
