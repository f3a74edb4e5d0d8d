import assert from "node:assert/strict";
import {readFileSync, writeFileSync} from "node:fs";
import test from "node:test";

import {arePhotos, hasThumbnail, iconOf, prefersIcon, viewerOf} from "../../Sources/Web/app/files/file-types.js";

test("the table of formats is the server's", () => {
    const [source, copy] = ["Core/Catalog/Drives/FileTypes/FileFormat.swift", "Web/app/files/formats.js"]
        .map(path => new URL(`../../Sources/${path}`, import.meta.url));
    const swift = readFileSync(source, "utf8");
    const lines = swift.split('"""')[1].trim().split(/(?<!\\)\n */);
    const expected = "// Generated from FileFormat.swift by `REWRITE=1 node Tests/Web/file-types.test.mjs`. Do not edit.\n\n"
        + `export const table = [\n${lines.map(line => `    "${line.replace(/\\\n */g, '"\n        + "')}",\n`).join("")}];\n`;
    if (process.env.REWRITE) writeFileSync(copy, expected);
    assert.equal(readFileSync(copy, "utf8"), expected);

    const rows = lines.map(line => line.split(/[\s\\]+/));
    const keys = rows.flatMap(row => row.slice(5));
    assert.deepEqual(keys, [...new Set(keys)]);
    ["Viewer", "Decoder", "TextSource"].forEach((name, index) => {
        const cases = new RegExp(`enum ${name}.*\\{\\s*case ([^}]*)`).exec(swift)[1].trim().split(", ");
        assert.deepEqual(new Set(rows.map(row => row[index + 2])), new Set(["-", ...cases]));
    });
});

test("the formats of cameras and offices have thumbnails, but only the former are photos", () => {
    const files = list => list.split(" ").map(extension => ({kind: "file", name: `a.${extension}`, size: 1}));
    for (const file of files("bmp jxl 3gp mts mpg wmv cr3 nef")) assert.ok(arePhotos([file, file]), file.name);
    for (const file of files("doc xlsx odp")) {
        assert.deepEqual([hasThumbnail(file), prefersIcon(file, "small"), arePhotos([file, file])], [true, true, false]);
    }
});

for (const [name, type, icon, viewer] of [
    ["a.png", "image/png", "image", "image"],
    ["a.tif", "image/tiff", "image", "image"],
    ["a.html", "text/html; charset=utf-8", "text", "text"],
    ["a.MD", "text/plain", "text", "markdown"],
    ["a.pdf", "application/pdf", "pdf", "pdf"],
    ["a.csv", "text/csv", "sheet", "table"],
    ["a.odp", "application/vnd.oasis.opendocument.presentation", "slides", "office"],
    ["a.epub", "application/epub+zip", "document", null],
    ["a.swift", "application/octet-stream", "text", "text"],
    ["LICENSE", "application/octet-stream", "file", "text"],
    ["a.bin", "application/octet-stream", "file", "text"],
    ["a.tex", "application/x-tex", "text", "text"],
    ["a.ts", "video/mp2t", "text", "text"],
    ["a.MTS", "model/vnd.mts", "video", "video"],
    ["scan", "Image/PNG; x=y", "image", "image"],
    ["pdf", "pdf", "file", "text"],
    ["._a.jpg", "image/jpeg", "file", null],
    ["a.zip", "application/zip", "archive", null],
]) {
    test(`${name} has the ${icon} icon and ${viewer ? `the ${viewer}` : "no"} viewer`, () => {
        const file = {kind: "file", name, mime_type: type};
        assert.deepEqual([iconOf(file), viewerOf(file)], [`type-${icon}`, viewer]);
    });
}

test("images from 1 byte to 128 MiB have thumbnails", () => {
    const has = size => hasThumbnail({kind: "file", name: "a.png", mime_type: "image/png", size});
    assert.deepEqual([0, 1, 128 << 20, (128 << 20) + 1].map(has), [false, true, true, false]);
    assert.ok(hasThumbnail({kind: "file", name: "a.mov", mime_type: "video/quicktime", size: 2 ** 33}));
});

test("a folder of photos has several, and fewer other items", () => {
    const [photo, pdf] = ["image/jpeg", "application/pdf"].map(type => ({kind: "file", mime_type: type, size: 1}));
    assert.ok(arePhotos([photo, photo, pdf]));
    assert.ok(![[], [photo], [pdf, pdf], [photo, photo, pdf, {kind: "folder"}]].some(arePhotos));
});
