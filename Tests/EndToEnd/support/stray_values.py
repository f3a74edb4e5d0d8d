"""Watches pages for `undefined`, `null`, `NaN` and `[object Object]`, which JavaScript shows instead of failing."""

import json

# A function that calls `report(text)` for each text, title, label or field that has such a value, even for a moment
# or as part of a word. It must run before the page's own scripts.
WATCH = r"""report => {
    const stray = /undefined|null|NaN|\[object \w+\]/;
    // A random token of 43 characters contains "NaN" once in 6,000 times.
    const innocent = /(?=[\w+\/=-]*\d)[\w+\/=-]{20,}|annull|\/dev\/null/g;
    const attributes = ["title", "alt", "placeholder", "value", "label", "download", "aria-label", "aria-valuetext"];
    const check = text => {
        if (!stray.test(text ?? "")) return;
        for (const [word] of text.matchAll(/\S+(?: \w+\])?/g)) {
            if (stray.test(word) && stray.test(word.slice(0, 1000).replace(innocent, ""))) return report(text.slice(0, 200));
        }
    };
    const scan = node => {
        if (node.nodeType === Node.TEXT_NODE && !node.parentElement?.matches("script, style")) check(node.data);
        if (node.nodeType !== Node.ELEMENT_NODE) return;
        for (const name of attributes) check(node.getAttribute(name));
        for (let child = node.firstChild; child; child = child.nextSibling) scan(child);
    };
    new MutationObserver(records => {
        for (const {type, target, addedNodes, attributeName, oldValue} of records) {
            check(oldValue);
            if (type === "attributes") check(target.getAttribute(attributeName));
            else (type === "childList" ? addedNodes : [target]).forEach(scan);
        }
    }).observe(document, {subtree: true, childList: true, characterDataOldValue: true, attributeOldValue: true,
        attributeFilter: attributes});
    // Setting a field's value isn't a mutation.
    for (const {prototype} of [HTMLInputElement, HTMLTextAreaElement]) {
        const {get, set} = Object.getOwnPropertyDescriptor(prototype, "value");
        Object.defineProperty(prototype, "value", {get, set(value) {
            set.call(this, value);
            check(get.call(this));
        }});
    }
}"""
PREFIX = "The page shows: "
STORED = "sessionStorage.strayValues"

# Scripts that each show a stray value in another way, and the text that is then reported.
MISTAKES = {
    'document.body.append(Object.assign(document.createElement("p"), {textContent: undefined + "Ada"}))': "undefinedAda",
    'document.body.appendChild(new Text("Ada" + null)).remove()': "Adanull",
    'document.body.appendChild(new Text("0%")).data = 0 / 0 + "%"': "NaN%",
    'document.title = {} + " – Holdfast"': "[object Object] – Holdfast",
    'document.body.setAttribute("aria-label", "Actions for " + undefined)': "Actions for undefined",
    'document.body.title = null; document.body.title = ""': "null",
    'document.querySelector("input").value = undefined': "undefined",
}


def watch_chromium(browser, found):
    """Makes all future pages of a Playwright browser add to the list `found`."""
    def watch(context):
        context.add_init_script(f"({WATCH})(text => console.debug({json.dumps(PREFIX)} + text))")
        context.on("console", lambda message: message.text.startswith(PREFIX) and found.append(message.text[len(PREFIX):]))
        return context

    def watched_page(**options):
        page = new_page(**options)
        watch(page.context)
        return page

    new_context, new_page = browser.new_context, browser.new_page
    browser.new_context = lambda **options: watch(new_context(**options))
    browser.new_page = watched_page


def write_firefox_extension(directory):
    """Writes an extension that adds a line to `STORED` for each value. Marionette can't run a script early enough."""
    directory.mkdir()
    (directory / "watch.js").write_text(f'({WATCH})(text => {{ {STORED} = ({STORED} ?? "") + text + "\\n"; }});')
    script = {"matches": ["<all_urls>"], "js": ["watch.js"], "run_at": "document_start", "world": "MAIN"}
    manifest = {"manifest_version": 2, "name": "Stray values", "version": "1", "content_scripts": [script]}
    (directory / "manifest.json").write_text(json.dumps(manifest))
    return directory
