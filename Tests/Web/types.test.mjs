// Plants mistakes in the web app, and expects the type checker to report each of them and nothing else.

import assert from "node:assert/strict";
import test from "node:test";
import {declarationsOf} from "../../ops/types/api.mjs";
import {check} from "../../ops/types/check.mjs";

/** Each is a line of a function in which `link` comes from the API client. */
const mistakes = {
    "an optional field that guards a child":
        ['element("small", {}, [link.through && `From “${link.through.name}” · `, "Ada Baker"]);', /'undefined' is not/],
    "a misspelled field": ["link.created_bye.trim();", /'created_bye' does not exist/],
    "an optional field without a guard": ["link.through.name.trim();", /possibly 'undefined'/],
    "a nullable field without a guard": ["link.expires_at.trim();", /possibly 'null'/],
    "a document as a child": ['element("p", {}, link);', /not assignable to parameter of type 'Children'/],
    "a count that guards a child": ['element("p", {}, link.downloads && "Used");', /not assignable/],
    "a document as an attribute": ['element("p", {title: link});', /not assignable/],
    "a nullable field in a template": ["toast(`Expires ${link.expires_at}`);", /'string \| null' is used as text/],
    "a document joined to a text": ['toast("Copied " + link);', /is used as text/],
    "a value outside an enumeration": ['if (link.role === "owner") return;', /no overlap/],
    "an unknown route": ['send("GET", `files/${file.id}/linkz`);', /a route in openapi\.yaml/],
    "an unknown method of a route": ['send("DELETE", "rules");', /a route in openapi\.yaml/],
    "a misspelled field of a request": ['createLink(file, {labell: ""});', /'labell' does not exist/],
    "a misspelled parameter of a query": ['send("GET", "users", {query: {limt: 1}});', /'limt' does not exist/],
    "a document that loses its type": ["const describe = one => one.name; describe(link);", /needs a type/],
    "an undefined name": ["describeNothing();", /Cannot find name/],
    "a comment that turns the checker off": ["// @ts-" + "ignore", /Fix the types/],
};

const head = ['import {send} from "./api/client.js";', 'import {accessTo, createLink} from "./api/sharing.js";',
    'import {toast} from "./components/toasts.js";', 'import {element} from "./core/dom.js";',
    "/** @param {Item} file */", "export async function planted(file) {", "const [link] = (await accessTo(file)).links;"];
const planted = [...head, ...Object.values(mistakes).map(([line]) => line), "}"].join("\n");
// The check takes seconds, so all mistakes share one. They replace early.js, which no module imports.
const errors = check((path, text) => path === "early.js" ? planted : text);

Object.entries(mistakes).forEach(([name, [, expected]], index) => test(`the checker reports ${name}`, () => {
    assert.match(errors.filter(error => error.startsWith(`early.js:${head.length + index + 1}: `)).join("\n"), expected);
}));

test("the checker reports nothing else", () => {
    const isPlanted = error => Number(/^early\.js:(\d+)/.exec(error)?.[1]) > head.length;
    assert.deepEqual(errors.filter(error => !isPlanted(error)), []);
});

test("a new route and its schema get types", () => {
    const response = {content: {"application/json": {schema: {$ref: "#/components/schemas/Note"}}}};
    const text = declarationsOf({
        paths: {"/v1/notes/{id}": {get: {responses: {200: response, default: {}}}}},
        components: {schemas: {Note: {type: "object", required: ["id"],
            properties: {id: {type: "integer"}, text: {type: "string", nullable: true}}}}},
    }).replaceAll("\n", "");
    assert.ok(text.includes('type Note = {"id": number; "text"?: (string | null)};'));
    assert.ok(text.includes('"notes": {"*": {"GET": {query: never; body: never; response: Note};'));
});
