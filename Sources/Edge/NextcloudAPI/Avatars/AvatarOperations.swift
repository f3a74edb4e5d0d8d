import Catalog
import Gateway
import HTTPSyntax
import Primitives
import WebDAV

/// Serves `/index.php/avatar/NAME/SIZE[/dark]` and `/remote.php/dav/avatars/NAME/SIZE.png`.
///
/// A name that nobody has gets an avatar too, since removed users still appear as authors.
enum AvatarOperations {
    private static let prefixes = ["/index.php/avatar", "/remote.php/dav/avatars"]
        .map { Array($0.utf8) }

    /// Serves a request for an avatar. Returns `false` for any other request.
    static func handle(_ request: DAVRequest) async throws -> Bool {
        let head = request.head
        guard head.method == .get || head.method == .head,
            let prefix = self.prefixes.first(where: head.hasPathPrefix)
        else { return false }
        let words = try DAVPath.segments(of: head.path.dropFirst(prefix.count))
        guard words.count >= 2, let size = Int(words[1].prefix(while: { $0 != "." })) else {
            throw DAVProblem.malformed("The URL of an avatar must end with a name and a size")
        }
        var title = words[0]
        // A scoped session can't look up users, so it gets the initials of the username.
        if request.subject.scope == nil, let name = UserName(title) {
            title = await request.directory.displayName(of: name)
        }
        let avatar = Avatar(name: words[0], displayName: title, sizePixels: size)
        var headers = request.exchange.makeHeaders()
        headers.addChecked("Cache-Control", "private, max-age=3600")
        headers.addChecked("ETag", "\"\(avatar.etag)\"")
        if case .tags(let known)? = Conditions(head.headers)?.noneMatch,
            known.contains(where: { $0.opaque == avatar.etag })
        {
            await request.exchange.respond(.notModified, headers)
        } else {
            headers.addChecked("Content-Type", "image/png")
            await request.exchange.respond(.ok, headers, body: avatar.png)
        }
        return true
    }
}
