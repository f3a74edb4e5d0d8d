import Primitives

/// What a sweep over a scenario's steps needs to know about one run.
@Memberwise package struct StepReport: Sendable {
    package var line: String
    /// The failed checks.
    package var violations: [String]
    /// After a run without a fault, the number of steps in each mode.
    package var stepCounts: [Int]
}
