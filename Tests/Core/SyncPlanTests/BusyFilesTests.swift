import Primitives
import SyncPlan
import Testing

struct BusyFilesTests {
    /// Writes to an open file every `period` seconds for an hour, and returns when a prefix is due.
    private func prefixTimes(period: Int = 1, sizeBytes: (Int) -> Int) -> [Int] {
        var files = BusyFiles()
        return stride(from: 0, to: 3_600, by: period).filter { second in
            let now = Instant(nanoseconds: 0) + .seconds(second)
            files.prune(at: now)
            _ = files.didChange(.root, sizeBytes: UInt64(sizeBytes(second)), at: now, delay: .zero)
            guard files.isPrefixDue(.root, at: now) else { return false }
            files.didRead(.root, at: now)
            return true
        }
    }

    @Test(arguments: [1, 5])
    func `a log is read at intervals that double up to ten minutes`(period: Int) {
        let times = self.prefixTimes(period: period) { 80 * $0 }
        #expect(times == [10, 20, 40, 80, 160, 320, 640, 1_240, 1_840, 2_440, 3_040])
    }

    @Test func `a log is read again after it was truncated`() {
        #expect(self.prefixTimes { $0 < 15 ? $0 : $0 - 15 }.prefix(2) == [10, 25])
    }

    @Test func `a file that is being copied, rewritten or changed in place is not read in part`() {
        #expect(self.prefixTimes { $0 << 21 } == [])
        #expect(self.prefixTimes { $0 % 4 } == [])
        #expect(self.prefixTimes { _ in 4_096 } == [])
    }

    @Test func `a prefix replaces a whole file only if it begins with it`() {
        var files = BusyFiles()
        let whole = Content(hash: [1], sizeBytes: 3 << 20)
        _ = files.didChange(.root, sizeBytes: 1, at: Instant(nanoseconds: 0), delay: .zero)
        #expect(files.requiredBeginning(of: .root, replacing: whole) == whole)
        files.didTakePrefix(of: .root)
        #expect(files.requiredBeginning(of: .root, replacing: whole) == nil)
    }

    @Test func `a file lags only once a change has been unread for five seconds`() {
        var files = BusyFiles()
        let lags = [0, 4, 6, 8, 9].map { second in
            let now = Instant(nanoseconds: 0) + .seconds(second)
            let change = files.didChange(.root, sizeBytes: 1, at: now, delay: .zero)
            if second == 0 { files.didRead(.root, at: now + .milliseconds(1)) }
            return change.isLagging
        }
        #expect(lags == [false, false, false, false, true])
    }

    @Test(arguments: [(1, [0, 0, 0, 0, 0, 5, 5]), (6, [0, 0, 0, 0, 0, 0, 0])])
    func `only saves in close succession are delayed`(period: Int, seconds: [Int]) {
        var files = BusyFiles()
        let delays = seconds.indices.map { index in
            let now = Instant(nanoseconds: 0) + .seconds(index * period)
            let due = files.didChange(.root, sizeBytes: 1, at: now, delay: .zero).due
            if due == now { files.didRead(.root, at: now + .milliseconds(1)) }
            return due - now
        }
        #expect(delays == seconds.map { .seconds($0) })
    }
}
