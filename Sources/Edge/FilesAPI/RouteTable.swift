import Primitives

/// Finds the routes of a path, without looking at those that begin with another segment.
struct RouteTable: Sendable {
    static let files = RouteTable(FilesRoute.all)
    static let presigned = RouteTable(FilesRoute.presigned)

    private enum Segment {
        case literal(String)
        /// `{}`.
        case one
        /// `{*}`.
        case rest
    }

    private let routes: [FilesRoute]
    /// The patterns by their first segment, with their positions in `routes`.
    private var patterns: [String: [(segments: [Segment], place: Int)]] = [:]

    private init(_ routes: [FilesRoute]) {
        self.routes = routes
        for (place, route) in routes.enumerated() {
            let segments: [Segment] = route.pattern.map {
                $0 == "{}" ? .one : $0 == "{*}" ? .rest : .literal(String($0))
            }
            guard case .literal(let first)? = segments.first else {
                brokenInvariant("a pattern begins with a literal segment")
            }
            self.patterns[first, default: []].append((segments, place))
        }
    }

    /// Returns the routes of a decoded path with their captures. Literal segments win over those.
    func routes(at path: [String]) -> [(FilesRoute, [String])] {
        var found: [(FilesRoute, [String])] = []
        for (segments, place) in path.first.flatMap({ self.patterns[$0] }) ?? [] {
            guard let captures = Self.captures(of: path, by: segments) else { continue }
            let fewest = found.first?.1.count ?? captures.count
            if captures.count < fewest { found = [] }
            if captures.count <= fewest { found.append((self.routes[place], captures)) }
        }
        return found
    }

    /// Returns the segments that match `{}` and `{*}`, or `nil` if the path doesn't match.
    private static func captures(of path: [String], by pattern: [Segment]) -> [String]? {
        var captures: [String] = []
        for (place, segment) in pattern.enumerated() {
            switch segment {
            case .literal(let word):
                guard place < path.count, word.hasSameBytes(as: path[place]) else { return nil }
            case .one:
                guard place < path.count else { return nil }
                captures.append(path[place])
            case .rest:
                // Generated clients send a path as one parameter, with `%2F` for its slashes. No
                // name contains a slash, so this isn't ambiguous.
                for word in path[place...] {
                    if word.containsByte("/") {
                        captures += word.splitBytes(separator: "/").map { String($0) }
                    } else {
                        captures.append(word)
                    }
                }
                return captures
            }
        }
        return path.count == pattern.count ? captures : nil
    }
}
