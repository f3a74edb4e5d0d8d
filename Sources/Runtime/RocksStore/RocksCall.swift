import CRocksDB
import OrderedStorage

/// Calls a function of RocksDB's C API, and throws the error that it stores in its last argument.
func rocksCall<Value>(
    _ call: (UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>) -> Value
) throws(StoreError) -> Value {
    disablePerformanceCounters()
    var error: UnsafeMutablePointer<CChar>?
    let value = call(&error)
    guard let error else { return value }
    defer { rocksdb_free(error) }
    throw StoreError(rocksStatus: String(cString: error))
}

/// Turns off RocksDB's performance counters on the calling thread, which is their only scope.
///
/// Nothing reads them, but by default each comparison of two keys updates one, which takes an
/// eighth of a write. The counts of failed reads (see `RocksCursor`) don't depend on them.
func disablePerformanceCounters() { rocksdb_set_perf_level(Int32(rocksdb_disable)) }

extension StoreError {
    /// Classifies a RocksDB error. The C API provides only the text of `Status::ToString`
    /// (util/status.cc), in the form "code: subcode: message".
    public init(rocksStatus text: String) {
        if text.hasPrefix("Corruption") {
            self = .corrupt(text)
        } else if text.contains("No space left on device") || text.contains("Space limit reached") {
            self = .full(text)
        } else if text.hasPrefix("Invalid argument") || text.hasPrefix("Not implemented") {
            self = .misuse(text)
        } else {
            self = .device(text)
        }
    }

    /// Whether a store can't be opened because a file is missing, or is not what RocksDB wrote.
    ///
    /// RocksDB reports these as I/O errors or invalid arguments. When a disposable store is opened,
    /// they are treated as corruption instead.
    var isWrongFile: Bool {
        switch self {
        case .device(let text): text.contains("No such file") || text.contains(" a directory")
        case .misuse: true
        case .corrupt, .full, .aborted: false
        }
    }
}

/// Calls `body` with a non-null pointer to `bytes` and their count.
func withCBytes<Value>(
    _ bytes: [UInt8], _ body: (UnsafePointer<CChar>, Int) -> Value
) -> Value {
    bytes.withUnsafeBytes { buffer in
        guard let start = buffer.baseAddress else { return "".withCString { body($0, 0) } }
        return body(start.assumingMemoryBound(to: CChar.self), buffer.count)
    }
}

/// Copies bytes that RocksDB owns.
func copyOfBytes(_ start: UnsafePointer<CChar>?, _ count: Int) -> [UInt8] {
    Array(UnsafeRawBufferPointer(start: start, count: count))
}
