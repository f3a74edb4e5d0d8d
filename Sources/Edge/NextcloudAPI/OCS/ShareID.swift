import Catalog
import DriveAccess
import Formats
import Gateway
import ObjectAccess
import Primitives
import WebDAV

/// The number by which Nextcloud's clients name a share.
///
/// A *full* ID is a hash of 53 bits, which JavaScript keeps exactly. Android's apps can parse
/// only 31, so they get its low bits as a *short* ID, which two shares may have in common. Looking
/// for both wouldn't be safe: if the chosen one has gone, the other is the only match. So the edge
/// notes which share a device was shown under a short ID, and accepts it only for that one.
///
/// Until the upgrade is confirmed, all clients get short IDs, since older edges know no others.
struct ShareID {
    private static let fullBit: UInt64 = 1 << 52
    private static let shortMask: UInt64 = 0x7fff_ffff

    private let number: UInt64

    /// Whether it can only mean one share. Otherwise the caller must look for all that match.
    var isFull: Bool { self.number > Self.shortMask }

    /// Resolves an ID in a request.
    ///
    /// - Throws: As `NotedValues.meaning` does.
    init(_ text: String, in request: DAVRequest) async throws {
        guard let number = UInt64(text) else { throw DAVProblem.unknownEndpoint }
        let notes = number > Self.shortMask ? nil : NotedValues(request)
        self.number = try await notes?.meaning(of: "share \(number)") ?? number
    }

    func matches(_ full: UInt64) -> Bool { self.number == (self.isFull ? full : Self.short(full)) }

    static func full(of item: DriveItem) -> UInt64 { self.full("\(item.drive):\(item.number)") }

    static func full(of access: ItemShare.Access) -> UInt64 {
        switch access {
        case .grant(_, let name, let item): self.full("\(item.drive):\(item.number):\(name)")
        case .link(let link): self.full(Hex.encode(link.token.sha256))
        }
    }

    private static func full(_ text: String) -> UInt64 {
        StableHash.of(text.utf8) % Self.fullBit + Self.fullBit
    }

    static func short(_ full: UInt64) -> UInt64 { full & Self.shortMask }

    /// Returns full IDs as the request's client gets them in a list.
    static func shown(_ ids: [UInt64], to request: DAVRequest) async throws -> [JSONValue] {
        var shown = ids
        if !ids.isEmpty, try await !request.hasFullIDs || ClientQuirks(request.head).isAndroid {
            shown = ids.map(Self.short)
            try await NotedValues(request).add(zip(shown, ids).map { ("share \($0)", $1) })
        }
        return shown.map { .text("\($0)") }
    }
}

extension DAVRequest {
    /// Whether every edge knows full IDs, and notes the short ones that it shows.
    var hasFullIDs: Bool {
        get async throws {
            do {
                try await self.drives.objects.metadata.require(.release04, deadline: self.deadline)
                return true
            } catch AccessError.upgradeRequired { return false }
        }
    }
}
