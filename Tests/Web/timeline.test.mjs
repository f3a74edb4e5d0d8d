import assert from "node:assert/strict";
import test from "node:test";

import {timeTitle, videoLength} from "../../Sources/Web/app/photos/dates.js";
import {layOut, neighbor} from "../../Sources/Web/app/photos/layout.js";
import {DeletedPhotos, Library} from "../../Sources/Web/app/photos/library.js";
import {PhotoSelection} from "../../Sources/Web/app/photos/selection.js";

process.env.TZ = "America/Los_Angeles";
const metrics = {width: 1_000, rowHeight: 180, gap: 4};

function photos(countsByDay) {
    return Object.entries(countsByDay).flatMap(([day, length]) => Array.from({length}, (_, index) =>
        ({id: `${day}/${index}`, taken_at: `${day}T00:00:00.000Z`, width: [4, 2, 9, 3, 5][index % 5], height: 3})));
}

async function libraryOf(files) {
    const library = new Library(async (path, {after, before, limit, cursor}) => {
        if (path === "photos/months") return {months: files.map(file => ({month: file.taken_at.slice(0, 7), count: 1}))};
        const left = files.filter(file => file.taken_at >= after && file.taken_at < before).slice(cursor);
        return {files: left.slice(0, limit), next_cursor: left.length > limit ? cursor + limit : null};
    });
    await library.refresh();
    return library;
}

test("a copy that replaces a deleted photo is reported once, and not after an undo", () => {
    const [photo, copy, ...others] = ["a", "a", null, null, "b"].map((hash, id) => ({id, content_hash: hash}));
    const deleted = new DeletedPhotos();
    deleted.add([photo, others[0]]);
    assert.deepEqual([[photo, ...others], [copy], [copy]].map(files => deleted.takeCopies(files)), [[], [copy], []]);
    deleted.add([photo]);
    deleted.forget([photo]);
    assert.deepEqual(deleted.takeCopies([copy]), []);
});

test("dates ignore the time zone, and lengths have no leading zeros", () => {
    assert.match(timeTitle("2015-01-01T07:30:00Z"), /2015.*7.30/);
    assert.deepEqual([200, 59_600, 600_000, 3_723_000].map(videoLength), ["0:01", "1:00", "10:00", "1:02:03"]);
});

test("the rows of a long day keep shapes and fill the width", () => {
    for (let width = 320; width < 2_000; width += 37) {
        const tiles = layOut(photos({"2015-01-01": 40}), 0, {width, rowHeight: width > 600 ? 180 : 116, gap: 4}).boxes.slice(1);
        tiles.forEach((box, index) => {
            assert.ok(Math.abs(box.width - box.height * box.file.width / 3) < 3);
            if (tiles[index + 1]?.top !== box.top) assert.equal(box.left + box.width, width);
        });
    }
});

test("short days stand side by side, and arrow keys cross them", () => {
    const {boxes} = layOut(photos({"2015-03-01": 1, "2015-02-01": 2, "2015-01-01": 9}), 0, metrics);
    assert.deepEqual(boxes.filter(box => box.day).map(({top, left}) => [top, left]), [[0, 0], [0, 260], [232, 0]]);
    const tiles = boxes.filter(box => box.file);
    assert.deepEqual(["Left", "Right", "Up", "Down"].map(key => neighbor(tiles, tiles[1], `Arrow${key}`)?.file.id),
        ["2015-03-01/0", "2015-02-01/1", undefined, "2015-01-01/1"]);
});

test("unknown and extreme shapes get usable tiles", () => {
    for (const shape of [{}, {width: 1, height: 2_048}, {width: 2_048, height: 1}]) {
        const [, {width, height}] = layOut([{taken_at: "2015-01-01", ...shape}], 0, metrics).boxes;
        assert.ok(width >= 44 && width <= metrics.width && height >= 44);
    }
});

test("photos stay visible when their year splits into months, and the viewer skips no gap", async () => {
    const files = photos({"2015-12-31": 2, "2015-06-01": 1});
    const library = await libraryOf(files);
    await library.sections[0].load();
    files.splice(2, 0, ...photos({"2015-08-01": 400}));
    await library.refresh();
    assert.deepEqual(library.sections.map(({key, files, missing}) => [key, files.length, missing]),
        [["2015-12", 2, 0], ["2015-08", 0, 400], ["2015-06", 1, 0]]);
    assert.deepEqual([files[0].id, "gone"].map(id => library.around(id).length), [2, 0]);
});

test("days and ranges include photos that weren't loaded, and a range can shrink or be cancelled", async () => {
    const files = photos({"2016-01-01": 2, "2015-12-31": 1_500, "2014-01-01": 2});
    const library = await libraryOf(files);
    const selection = new PhotoSelection((...days) => library.ofDays(...days), () => {});
    selection.toggle([files.at(-2)]);
    await selection.extendTo(files[1]);
    assert.equal(selection.files.length, 1_502);
    await selection.extendTo(files.at(-3));
    assert.equal(selection.files.length, 2);
    await library.refresh();
    await selection.toggleDay("2015-12-31");
    assert.equal(selection.files.length, 1_501);
    await Promise.all([selection.extendTo(files[0]), selection.clear()]);
    assert.ok(selection.isEmpty);
});
