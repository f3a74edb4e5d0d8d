import FileClient
import IORuntime
import Primitives

/// The attempted and acknowledged writes of each object, against which reads are checked.
///
/// Each object has one sequential writer. After a write of unknown outcome, the object is not
/// written again, because that write may still take effect at any time (as in Jepsen's checkers).
/// So a read may return the last acknowledged write, or any write begun after it.
package struct WriteLedger: Sendable {
    /// An object's content after a write, or `nil` after a delete.
    package typealias Content = SeededContent?

    private struct Write: Sendable {
        let content: Content
        var isAcknowledged = false
    }

    private var writes: [RemotePath: [Write]] = [:]
    /// The objects in the order of their first write.
    package private(set) var objects: [RemotePath] = []
    package private(set) var acknowledgedWrites = 0
    package private(set) var acknowledgedBytes: UInt64 = 0
    package private(set) var unknownWrites = 0
    package private(set) var unsentWrites = 0

    package init() {}

    /// Records a write that is about to be sent.
    package mutating func began(_ object: RemotePath, _ content: Content) {
        if self.writes[object] == nil { self.objects.append(object) }
        self.writes[object, default: []].append(Write(content: content))
    }

    /// Records that an object's last write was acknowledged.
    package mutating func acknowledged(_ object: RemotePath) {
        guard var history = self.writes[object], !history.isEmpty else {
            brokenInvariant("a write begins before it is acknowledged")
        }
        history[history.count - 1].isAcknowledged = true
        self.acknowledgedWrites += 1
        self.acknowledgedBytes += UInt64(history[history.count - 1].content?.sizeBytes ?? 0)
        self.writes[object] = history
    }

    /// Records that the outcome of an object's last write is unknown.
    package mutating func becameUnknown(_ object: RemotePath) { self.unknownWrites += 1 }

    /// Removes an object's last write, which never reached a node.
    package mutating func wasNotSent(_ object: RemotePath) {
        self.writes[object]?.removeLast()
        self.unsentWrites += 1
    }

    /// The oldest write that a read may return.
    package struct ReadFloor: Equatable, Sendable {
        fileprivate let index: Int?
    }

    /// Returns the floor for a read that is about to be sent: the last acknowledged write.
    package func readFloor(_ object: RemotePath) -> ReadFloor {
        ReadFloor(index: self.writes[object]?.lastIndex { $0.isAcknowledged })
    }

    /// The result of checking a read.
    package enum Verdict: Equatable, Sendable {
        case correct
        /// An acknowledged object is missing.
        case lost
        /// The content is older than the last acknowledged write.
        case stale
        /// The content was never written to this object.
        case corrupt
    }

    /// Checks a completed read, which may have seen any write from `floor` on.
    package func check(
        _ object: RemotePath, read bytes: [UInt8]?, since floor: ReadFloor
    ) -> Verdict {
        let history = self.writes[object] ?? []
        let isAllowed = { (write: Write) in Self.matches(write.content, bytes) }
        let first = floor.index ?? 0
        if history[first...].contains(where: isAllowed) { return .correct }
        if bytes == nil { return floor.index == nil ? .correct : .lost }
        return history[..<first].contains(where: isAllowed) ? .stale : .corrupt
    }

    private static func matches(_ content: Content, _ bytes: [UInt8]?) -> Bool {
        switch (content, bytes) {
        case (nil, nil): true
        case (let content?, let bytes?):
            content.sizeBytes == bytes.count && content.bytes == bytes
        case (nil, _?), (_?, nil): false
        }
    }
}
