import Catalog
import Formats
import HTTPSyntax
import Primitives

/// The pages of a sign-in outside the web app. They are plain HTML, so that they work in the mobile
/// apps' embedded browsers.
package enum SignInPage {
    /// The URL scheme through which the mobile apps receive their credentials.
    private static let appScheme = "nc"

    package static func done(_ next: String) -> String {
        "<p role=\"status\">You are signed in. \(next)</p>"
    }

    package static func alert(_ problem: String) -> String {
        "<p class=\"problem\" role=\"alert\">\(problem.escapedForXML)</p>"
    }

    package static func redirectToApp(_ exchange: APIExchange, as user: UserName, token: String)
        async
    {
        let login = "server:\(exchange.url(of: ""))&user:\(user)&password:\(token)"
        await Self.redirect(exchange, to: "\(Self.appScheme)://login/\(login)")
    }

    static func redirect(_ exchange: APIExchange, to location: String) async {
        var headers = exchange.makeHeaders()
        headers.addChecked("Location", location)
        headers.addChecked("Cache-Control", "no-store")
        await exchange.respond(.seeOther, headers)
    }

    static func respond(
        _ exchange: APIExchange, _ content: String, _ brand: PageBrand, _ status: Status
    ) async {
        var headers = exchange.makeHeaders()
        headers.addChecked("Content-Type", "text/html; charset=utf-8")
        headers.addChecked("Cache-Control", "no-store")
        headers.addChecked("Referrer-Policy", "no-referrer")
        // Forbid framing, and allow the redirect to the mobile apps.
        headers.addChecked(
            "Content-Security-Policy",
            "default-src 'none'; style-src 'self'; img-src 'self'; base-uri 'none'; "
                + "form-action 'self' \(Self.appScheme):; frame-ancestors 'none'")
        let html = """
            <!doctype html>
            <html lang="en">
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <title>Sign in to \(brand.name.escapedForXML)</title>
            \(brand.links)
            <link rel="stylesheet" href="/ui/link.css">
            <main class="sign-in">
            <div class="card">
            \(brand.heading("h1"))
            \(content)
            </div>
            </main>
            </html>

            """
        await exchange.respond(status, headers, body: Array(html.utf8))
    }
}
