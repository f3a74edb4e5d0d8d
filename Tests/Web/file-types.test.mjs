import assert from "node:assert/strict";
import test from "node:test";

import {arePhotos, hasThumbnail, iconOf, viewerOf} from "../../Sources/Web/app/files/file-types.js";
import {decodeText} from "../../Sources/Web/app/files/text-encoding.js";

for (const [name, type, icon, viewer] of [
    ["a.png", "image/png", "image", "image"],
    ["a.tif", "image/tiff", "image", "image"],
    ["a.html", "text/html; charset=utf-8", "text", "text"],
    ["a.MD", "text/plain", "text", "markdown"],
    ["a.pdf", "application/pdf", "pdf", "pdf"],
    ["a.csv", "text/csv", "sheet", "text"],
    ["a.odp", "application/vnd.oasis.opendocument.presentation", "slides", null],
    ["a.epub", "application/epub+zip", "document", null],
    ["a.swift", "application/octet-stream", "text", "text"],
    ["LICENSE", "application/octet-stream", "file", "text"],
    ["a.bin", "application/octet-stream", "file", "text"],
    ["a.tex", "application/x-tex", "file", "text"],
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

test("text is decoded as UTF-8, UTF-16 or Windows-1252, and binary content isn't", () => {
    const inputs = [[0xc3, 0xa9], [0xff, 0xfe, 0xe9, 0], [0xe9, 0x21], [0x61, 0xc3], [0x61, 0]];
    assert.deepEqual(inputs.map(bytes => decodeText(new Uint8Array(bytes))), ["é", "é", "é!", "a", null]);
});
