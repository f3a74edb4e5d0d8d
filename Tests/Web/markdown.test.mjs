import assert from "node:assert/strict";
import test from "node:test";

import "./browser.mjs";
import {renderMarkdown} from "../../Sources/Web/app/files/markdown.js";

const external = "target=_blank rel=noopener noreferrer";

async function render(text) {
    const urls = {linkURL: path => `link:${path}`, imageURL: path => `image:${path}`};
    return (await renderMarkdown(text, "ada/trip/notes.md", urls)).children.join("");
}

for (const [name, text, expected] of [
    ["headings, emphasis and code", "# a\n*b* **c**~~d~~`e`",
        "<h1>'a'</><p><em>'b'</>' '<strong>'c'</><s>'d'</><code>'e'</></>"],
    ["quotes, rules and code blocks", "> a\n\n---\n```js\n<b>\n```",
        "<blockquote><p>'a'</></><hr></><pre tabindex=0><code>'<b>'</></>"],
    ["nested and numbered lists", "3. a\n   - b", "<ol start=3><li>'a'<ul><li>'b'</></></></>"],
    ["task lists", "- [x] a\n\n- [ ] b",
        "<ul><li class=task><input type=checkbox disabled checked aria-label=Done></>'a'</>"
        + "<li class=task><input type=checkbox disabled aria-label=Done></>'b'</></>"],
    ["tables with alignment", "a|b\n-|-:\nc|d",
        "<table><thead><tr><th>'a'</><th textAlign=right>'b'</></></>"
        + "<tbody><tr><td>'c'</><td textAlign=right>'d'</></></></>"],
    ["HTML as text", "<script>alert(1)</script> &amp;", "<p>'<script>alert(1)</script> &'</>"],
    ["bidirectional controls as placeholders", "a\u202eb", "<p>'a\ufffdb'</>"],
    ["web links without a referrer", "[a](https://b.org/(c))", `<p><a href=https://b.org/(c) ${external}>'a'</></>`],
    ["bare URLs as links, but not file names", "README.md http://b.org.",
        `<p>'README.md '<a href=http://b.org ${external}>'http://b.org'</>'.'</>`],
    ["relative and reference links within the drive", "[a][r]\n\n[r]: ../x/b%20c.txt#top",
        "<p><a href=link:ada/x/b c.txt>'a'</></>"],
    ["images from the drive", "![](a%201.png)", "<p><img src=image:ada/trip/a 1.png alt=a 1.png loading=lazy></></>"],
    ["external images as links", "![a](https://b.org/c.png)", `<p><a href=https://b.org/c.png ${external}>'a'</></>`],
    ["no link inside another", "[![a](https://b.org/c.png)](d)", "<p><a href=link:ada/trip/d>'a'</></>"],
]) {
    test(`renders ${name}`, async () => assert.equal(await render(text), expected));
}

for (const url of [
    "javascript:alert(1)", "JaVaScRiPt:alert(1)", "java&#115;cript:alert(1)", "data:image/png;base64,AA",
    "file:///etc/passwd", "//example.org/a", "/v1/me", "../../bob/secret", "%2E%2E%2F%2E%2E/bob/secret",
]) {
    test(`neither links to nor loads ${url}`, async () => {
        assert.match(await render(`[a](${url}) ![a](${url})`),
            /^<p><span title=[^>]*>'a'<\/>' '<span title=[^>]*>'a'<\/><\/>$/);
    });
}

test("a huge paragraph stays plain text instead of taking minutes to parse", async () => {
    const text = `*a* ${"[a](".repeat(5_000)}`;
    assert.equal(await render(text), `<p>'${text}'</>`);
});

for (const [name, text] of [
    ["a table of millions of implied cells", `${"|a".repeat(5_000)}\n${"|-".repeat(5_000)}\n${"a|\n".repeat(5_000)}`],
    ["deeply nested emphasis", `${"*".repeat(1_000)}a${"*".repeat(1_000)}`],
]) {
    test(`${name} stays plain text`, async () => assert.equal(await render(text), `<pre tabindex=0>'${text}'</>`));
}

test("a file that takes too long stays plain text", async context => {
    let now = 0;
    context.mock.method(performance, "now", () => now += 100);
    assert.match(await render("*a* ".repeat(100)), /^<pre/);
});
