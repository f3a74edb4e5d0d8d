// Lays out photos in justified rows under the headings of their days. `metrics` are `{width, rowHeight, gap}` in pixels.

import {dayOf} from "./dates.js";

export const headingPixels = 48;
const minDayPixels = 164;
const defaultRatio = 4 / 3;
/** How much higher than usual a row may become in order to fill the width. */
const maxStretch = {onlyRow: 1.3, other: 2.5};
/** The last rows of a day share its remaining photos evenly, so that it ends with a full row. */
const balancedRows = 4;

/**
 * More extreme shapes are cropped, so that they can be tapped.
 *
 * @param {Photo} photo
 */
function ratioOf({width, height}) {
    return width && height ? Math.min(Math.max(width / height, 0.4), 5) : defaultRatio;
}

/**
 * Splits files into rows `{files, height, width}`.
 *
 * @param {Photo[]} files
 */
function justify(files, {width, rowHeight, gap}) {
    const rows = [];
    const usual = width / rowHeight;
    let remaining = files.reduce((sum, file) => sum + ratioOf(file), 0);
    for (let end = 0; end < files.length;) {
        const start = end;
        const rowsLeft = Math.max(1, Math.ceil(remaining / usual - 1 / 3));
        const target = rowsLeft > balancedRows ? usual : remaining / rowsLeft;
        let ratios = ratioOf(files[end++]);
        while (end < files.length && ratios + ratioOf(files[end]) / 2 < target) ratios += ratioOf(files[end++]);
        remaining -= ratios;
        let height = (width - gap * (end - start - 1)) / ratios;
        if (height > rowHeight * (start === 0 && end === files.length ? maxStretch.onlyRow : maxStretch.other)) height = rowHeight;
        rows.push({files: files.slice(start, end), height, width: height * ratios + gap * (end - start - 1)});
    }
    return rows;
}

/**
 * @param {Photo[]} files
 * @param missing how many photos follow `files` but aren't loaded
 * @returns `{height, boxes}`. A box is `{top, left, width, height}` with a `file`, or with a `day` and its `files`, or
 * with `isMissing`.
 */
export function layOut(files, missing, metrics) {
    const {width, rowHeight, gap} = metrics;
    const days = [];
    for (const file of files) {
        const last = days.at(-1);
        if (last?.day === dayOf(file)) last.files.push(file);
        else days.push({day: dayOf(file), files: [file]});
    }
    const boxes = [];
    let [top, left, bottom] = [0, 0, 0];
    for (const day of days) {
        const rows = justify(day.files, metrics);
        const dayWidth = rows.length > 1 ? width : Math.round(Math.max(rows[0].width, minDayPixels));
        if (left + dayWidth > width) [top, left] = [bottom, 0];
        boxes.push({...day, top, left, width: dayWidth, height: headingPixels});
        bottom = top + headingPixels;
        for (const row of rows) {
            const height = Math.round(row.height);
            let start = left;
            for (const file of row.files) {
                const end = start + ratioOf(file) * row.height;
                boxes.push({file, top: bottom, left: Math.round(start), width: Math.round(end) - Math.round(start), height});
                start = end + gap;
            }
            bottom += height + gap;
        }
        left += dayWidth + 5 * gap;
    }
    const height = Math.ceil(missing * defaultRatio * rowHeight / width) * (rowHeight + headingPixels / 2);
    if (missing > 0) boxes.push({isMissing: true, top: bottom, left: 0, width, height});
    return {boxes, height: bottom + height};
}

/** The box to which an arrow key leads, if any. */
export function neighbor(boxes, box, key) {
    const index = boxes.indexOf(box);
    const ahead = key === "ArrowLeft" || key === "ArrowUp" ? boxes.slice(0, index).reverse() : boxes.slice(index + 1);
    if (key === "ArrowLeft" || key === "ArrowRight") return ahead[0];
    const rowTop = ahead.find(({top}) => top !== box.top)?.top;
    const distance = ({left, width}) => Math.abs(left + width / 2 - box.left - box.width / 2);
    return ahead.filter(({top}) => top === rowTop).sort((one, two) => distance(one) - distance(two))[0];
}
