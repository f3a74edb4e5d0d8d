import assert from "node:assert/strict";
import test from "node:test";

import {layOut} from "../../Sources/Web/app/photos/timeline.js";

test("each month begins with a heading and a new row", () => {
    const files = ["2026-05-20", "2026-05-12", "2026-05-10", "2025-05-10"].map(day => ({taken_at: `${day}T12:00:00Z`}));
    const rows = layOut(files, {columns: 2, tilePixels: 100});
    assert.deepEqual(rows.map(({top, month, files, end}) => [top, month ?? files.length, end]),
        [[0, "May 2026", 0], [52, 2, 2], [152, 1, 3], [252, "May 2025", 3], [304, 1, 4]]);
});
