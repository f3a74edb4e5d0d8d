import Foundation
import OrderedStorage
import RocksStore
import TestSupport
import Testing

/// Makes the system calls of a store with intact files fail. Every read must return what was
/// stored, or throw. The faults affect a whole process, so each test runs in its own.
@Suite struct RocksReadFailureTests {
    enum Fault: String, CaseIterable, Codable {
        /// `open` fails with `EMFILE`.
        case noDescriptors
        /// `open` fails with `ENOENT`, also after other tables were opened.
        case missingFiles
        /// `pread` of an open table fails with `EIO`.
        case readError
        /// `pread` of an open table returns nothing.
        case shortRead

        /// Calls `body` while the fault affects the store in `path`.
        func inject(in path: String, during body: () -> Void) {
            switch self {
            case .noDescriptors:
                let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
                var limit = rlimit()
                #expect(getrlimit(resource, &limit) == 0)
                #expect(setrlimit(resource, [rlimit(rlim_cur: 0, rlim_max: limit.rlim_max)]) == 0)
                body()
                #expect(setrlimit(resource, &limit) == 0)
            case .missingFiles:
                #expect(rename(path, path + "-away") == 0)
                body()
                #expect(rename(path + "-away", path) == 0)
            // A process's own memory file answers EIO for low addresses, which are never mapped.
            case .readError: Self.redirectTables(in: path, to: "/proc/self/mem", during: body)
            case .shortRead: Self.redirectTables(in: path, to: "/dev/null", during: body)
            }
        }

        /// Points the descriptors of the open tables at another file for the duration of `body`.
        private static func redirectTables(
            in path: String, to file: String, during body: () -> Void
        ) {
            func target(of descriptor: Int32) -> String {
                var name = [UInt8](repeating: 0, count: 256)
                let count = readlink("/proc/self/fd/\(descriptor)", &name, name.count)
                return String(decoding: name.prefix(max(count, 0)), as: UTF8.self)
            }
            let tables = (0..<64 as Range<Int32>).filter { target(of: $0).hasSuffix(".sst") }
            let (saved, substitute) = (tables.map(dup), open(file, O_RDONLY))
            let substituteName = target(of: substitute)
            for table in tables { dup2(substitute, table) }
            body()
            for (table, original) in zip(tables, saved) {
                // RocksDB may have closed the table meanwhile, and reused its descriptor.
                if target(of: table) == substituteName { dup2(original, table) }
                close(original)
            }
            close(substitute)
        }
    }

    /// More than any store opens in advance, so that scans have to open some.
    private static let tableCount: UInt8 = 20

    @Test(.ci) func `a scan that runs out of file descriptors fails`() async {
        await #expect(processExitsWith: .success) {
            let directory = try TestDirectory(prefersMemory: true)
            let layers = try LayeredStore(.noRangeDeletions, .unlogged, in: directory)
            let store = try layers.open(layers.path)
            defer { store.close() }
            var check = ReadCheck(layers) {
                Fault.noDescriptors.inject(in: layers.path, during: $0)
            }
            check.scan(store, from: 0)
            #expect(check.wrongAnswers == [])
            #expect(check.errors.first?.description.contains("Too many open files") == true)
        }
    }

    @Test(.full, arguments: Fault.allCases, LayeredStore.Opening.allCases)
    func `no failure to open or read a table changes an answer`(
        fault: Fault, opening: LayeredStore.Opening
    ) async {
        await #expect(processExitsWith: .success) {
            [fault = fault as Fault, opening = opening as LayeredStore.Opening] in
            for shape in LayeredStore.Shape.allCases { try Self.check(fault, shape, opening) }
        }
    }

    /// Lets the fault begin at each of a scan's calls in turn. It lasts for that call, or stays.
    private static func check(
        _ fault: Fault, _ shape: LayeredStore.Shape, _ opening: LayeredStore.Opening
    ) throws {
        let directory = try TestDirectory(prefersMemory: true)
        let failsOpens = fault == .noDescriptors || fault == .missingFiles
        let layers = try LayeredStore(
            shape, opening, lowestTables: failsOpens ? Self.tableCount : 4, in: directory)
        var (failures, errorCount, caseCount) = ([String](), 0, 0)
        let starts = failsOpens ? [0, 1, 9, 60, 120] : Array(0...layers.expected.count + 1)
        for faulty in starts.map({ $0...$0 }) + Tier.sample(starts).map({ $0...$0 + 400 }) {
            let copy = try directory.crashed(layers.path)
            let store = try layers.open(copy)
            var callCount = 0
            var check = ReadCheck(layers) { body in
                defer { callCount += 1 }
                if faulty.contains(callCount) {
                    fault.inject(in: copy, during: body)
                } else {
                    body()
                }
            }
            check.scan(store, from: 0)
            if faulty.count > 1 { check.lookUpAll(store) }
            store.close()
            try FileManager.default.removeItem(atPath: copy)
            failures += check.wrongAnswers.prefix(1).map { "calls \(faulty): \($0)" }
            errorCount += check.errors.count
            caseCount += 1
        }
        #expect(failures == [], "\(shape): \(failures.count) of \(caseCount) cases")
        #expect(errorCount > 0)
    }
}
