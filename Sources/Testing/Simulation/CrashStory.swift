/// What a client does while machines die: short, so that every step of it can be one's last.
package enum CrashStory: String, Sendable, CaseIterable {
    /// New objects: one of several chunks, one that rests in metadata.
    case put
    /// A large object takes the place of a large one, a small one that of a large, and the other
    /// way round.
    case overwrite
    case delete
    /// An object is copied and outlived by its copy; another takes the place of a small one.
    case copy
    /// An object comes in parts, one of them twice.
    case upload
    /// One body of more chunks than one row may name.
    case long
    /// Objects are deleted and replaced, and told of until no store holds anything of them.
    case reclaim
    /// A machine was away for longer than the others' logs reach, and is given a state.
    case snapshot
}

/// One thing that happens in a story: most are requests about the object of a key.
enum StoryAct: Sendable {
    case put(String, sizeBytes: Int)
    /// Parts of these sizes in this order, numbered from 1; then the last one again.
    case upload(String, partBytes: [Int])
    case delete(String)
    /// The source is one that was acknowledged.
    case copy(String, to: String)
    /// Waits until stores hold nothing that no object names.
    case awaitReclaim
    /// The last machine dies, and stays away.
    case leave
    /// It is back; waits until its replicas have applied what the others have.
    case comeBack
}

extension CrashStory {
    /// Several chunks of the simulated clusters' size, the last one short.
    private static let largeBytes = 600_000
    /// Rests in metadata.
    private static let smallBytes = 1000
    /// More than 64 of the chunks that `long` is told with.
    private static let longBytes = 4_300_000
    /// Small objects that a machine misses: more entries than logs keep for it.
    private static let missedPuts = 40

    /// No object is larger.
    static let maxBytes = 8 << 20

    /// Into what bodies are cut.
    var chunkBytes: Int {
        switch self {
        case .put, .overwrite, .delete, .copy, .upload, .reclaim, .snapshot: 256 << 10
        case .long: 64 << 10
        }
    }

    /// What is there before the first death may come.
    var prelude: [StoryAct] {
        switch self {
        case .put, .long: [.put("kept", sizeBytes: Self.largeBytes)]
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

    /// What is done while machines may die.
    var acts: [StoryAct] {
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
        case .snapshot: [.comeBack]
        }
    }
}
