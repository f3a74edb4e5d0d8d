/// A script for one client, short enough to inject a crash at each of its steps.
package enum CrashScenario: String, Sendable, CaseIterable {
    /// Puts two new objects: one of several chunks, and an inline one.
    case put
    /// Overwrites large with large, large with small, and small with large.
    case overwrite
    case delete
    /// Copies an object and deletes the source, then copies another over a small object.
    case copy
    /// Uploads an object in parts, and sends one part twice.
    case upload
    /// Puts a body with more chunks than one manifest row can reference.
    case long
    /// Deletes and replaces objects, and waits until their chunks are collected.
    case reclaim
    /// Restarts a machine that has fallen behind the retained log, so that it needs a snapshot.
    case snapshot
    /// Converts an object's chunks to fragments, and back to copies.
    case convert
}

/// One action of a scenario. Strings are object keys.
enum ScenarioAction: Sendable, CustomStringConvertible {
    case put(String, sizeBytes: Int)
    /// Uploads parts of these sizes in order, and then the last one again.
    case upload(String, partBytes: [Int])
    case delete(String)
    /// Copies an object whose write was acknowledged.
    case copy(String, to: String)
    /// Waits until the stores hold no unreferenced chunk.
    case awaitReclaim
    /// Kills the last machine and leaves it down.
    case leave
    /// Restarts the last machine, and waits until its replicas have caught up.
    case rejoin
    /// Turns erasure coding on or off, and waits until all chunks are converted.
    case convert(toFragments: Bool)

    var description: String {
        switch self {
        case .put(let key, _): "put of \(key)"
        case .upload(let key, _): "multipart upload of \(key)"
        case .delete(let key): "delete of \(key)"
        case .copy(let source, let target): "copy of \(source) to \(target)"
        case .awaitReclaim: "garbage collection"
        case .convert: "conversion"
        case .leave: "crash of the last machine"
        case .rejoin: "restart of the last machine"
        }
    }
}

extension CrashScenario {
    /// The size of an object of several chunks, the last of them partial.
    private static let largeBytes = 600_000
    /// The size of an inline object.
    private static let smallBytes = 1000
    /// More than 64 chunks at the chunk size of `long`.
    private static let longBytes = 4_300_000
    /// The number of puts that a machine misses, which exceeds the entries retained for it.
    private static let missedPuts = 40

    /// An upper bound on the size of any object.
    static let maxBytes = 8 << 20

    /// The chunk size for the scenario.
    var chunkBytes: Int {
        switch self {
        case .put, .overwrite, .delete, .copy, .upload, .reclaim, .snapshot, .convert: 256 << 10
        case .long: 64 << 10
        }
    }

    /// The actions that run before crashes are enabled.
    var setup: [ScenarioAction] {
        switch self {
        case .put, .long, .convert: [.put("kept", sizeBytes: Self.largeBytes)]
        case .overwrite, .delete, .copy, .upload, .reclaim:
            [
                .put("kept", sizeBytes: Self.largeBytes),
                .put("large", sizeBytes: Self.largeBytes),
                .put("small", sizeBytes: Self.smallBytes),
            ]
        case .snapshot:
            [.leave]
                + (0..<Self.missedPuts).map { number in
                    .put("missed-\(number % 4)", sizeBytes: Self.smallBytes)
                }
        }
    }

    /// The actions during which the crash may occur.
    var actions: [ScenarioAction] {
        switch self {
        case .put:
            [
                .put("large", sizeBytes: Self.largeBytes),
                .put("small", sizeBytes: Self.smallBytes),
            ]
        case .overwrite:
            [
                .put("large", sizeBytes: Self.largeBytes / 2),
                .put("large", sizeBytes: Self.smallBytes),
                .put("small", sizeBytes: Self.largeBytes),
            ]
        case .delete: [.delete("large"), .delete("small")]
        case .copy:
            [.copy("kept", to: "copy"), .delete("kept"), .copy("large", to: "small")]
        case .upload: [.upload("large", partBytes: [Self.largeBytes / 2, Self.smallBytes])]
        case .long: [.put("long", sizeBytes: Self.longBytes)]
        case .reclaim:
            [.delete("large"), .put("kept", sizeBytes: Self.smallBytes), .awaitReclaim]
        case .snapshot: [.rejoin]
        case .convert: [.convert(toFragments: true), .convert(toFragments: false)]
        }
    }
}
