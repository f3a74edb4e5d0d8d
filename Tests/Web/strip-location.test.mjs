// Files that no encoder writes. Tests/EndToEnd/web/test_photos.py has real ones, and real decoders.

import assert from "node:assert/strict";
import {Blob, Buffer} from "node:buffer";
import test from "node:test";

import {stripLocation} from "../../Sources/Web/app/photos/strip-location.js";

const bytes = (...parts) => Buffer.concat(parts.map(part => typeof part === "number"
    ? Buffer.from(part.toString(16).padStart(8, "0"), "hex") : Buffer.from(part, "latin1")));
const box = (type, ...parts) => bytes(8 + bytes(...parts).length, type, ...parts);
const track = (kind, ...tables) => box("trak", box("mdia", box("hdlr", 0, 0, kind), box("minf", box("stbl", ...tables))));
const strip = async file => stripLocation(new Blob([file])).then(async blob => blob && Buffer.from(await blob.arrayBuffer()));

// The data track has two samples in its first chunk, and one in its second.
const movie = bytes(box("ftyp", "isom"), box("mdat", "GPSGPS!pixelsGPS"), box("uuid", "GPS"), box("moov", box("udta", "GPS"),
    track("vide"), track("meta", box("stsz", 0, 0, 3, 3, 4, 3), box("stsc", 0, 2, 1, 2, 1, 2, 1, 1), box("co64", 0, 2, 0, 20, 0, 33))));
const exif = bytes("Exif\0\0MM\0*", 8, "\0\x02\x01\x12\0\x03", 1, 0x60000, "\x92\x7c\0\x07", 4, "GPS!", 0);
const jpeg = bytes("\xff\xd8\xff\xe1\0", [exif.length + 2], exif, "\xff\xda\0\x02pixels\xff\0\xff\xd0more\xff\xd9GPS");

test("a movie keeps its size and its images, and loses its other tracks", async () => {
    const copy = await strip(movie);
    assert.deepEqual([copy.length, copy.includes("GPS"), copy.includes("\0".repeat(7) + "pixels\0\0\0")], [movie.length, false, true]);
});

test("a JPEG keeps its orientation and its whole scan", async () => {
    const copy = await strip(jpeg);
    assert.deepEqual([copy.includes("GPS"), copy.includes(bytes("\0\x01\x01\x12\0\x03", 1, 0x60000)), copy.includes("more")],
        [false, true, true]);
});

test("what can't be cleaned is refused", async () => {
    const files = [bytes(""), bytes("II*\0", 8), bytes(box("ftyp", "crx "), movie.subarray(12)), bytes(movie, box("moof")),
        bytes(box("ftyp", "qt  "), box("moov", box("cmov", "GPS")))];
    for (const file of files) assert.equal(await strip(file), null);
});

test("a truncated file is refused or cleaned, and no damage makes it fail otherwise", async () => {
    for (const file of [movie, jpeg]) {
        for (let index = 0; index < file.length; index += 3) {
            assert.ok(!(await strip(file.subarray(0, index)))?.includes("GPS"));
            await strip(Buffer.from(file).fill(0xff, index, index + 1));
        }
    }
});
