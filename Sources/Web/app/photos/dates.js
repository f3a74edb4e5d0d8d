// Formats the camera's wall-clock time. The API writes it as if it were UTC, so no time zone may shift it.

import {dateFormat} from "../core/locale.js";

const formatter = options => dateFormat({...options, timeZone: "UTC"});
export const monthTitle = formatter({month: "short", year: "numeric"});
export const shortDayTitle = formatter({day: "numeric", month: "short", year: "numeric"});
export const dayTitle = formatter({weekday: "short", day: "numeric", month: "short", year: "numeric"});
export const timeTitle = formatter({dateStyle: "medium", timeStyle: "short"});

/** @param {Pick<Photo, "taken_at">} file */
export function dayOf(file) {
    return file.taken_at.slice(0, "2026-12-31".length);
}

/** "0:42" or "1:02:03" */
export function videoLength(milliseconds) {
    const seconds = Math.max(1, Math.round(milliseconds / 1_000));
    return [seconds / 3_600, seconds / 60 % 60, seconds % 60]
        .map(part => String(Math.floor(part)).padStart(2, "0")).join(":").replace(/^(00:)?0?/, "");
}
