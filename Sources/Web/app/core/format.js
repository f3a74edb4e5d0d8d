// Formats sizes, dates and counts.

import {dateFormat} from "./locale.js";

const sizeUnits = ["KB", "MB", "GB", "TB", "PB"];

/**
 * Formats a size in decimal units. The API sends sizes above 2^53 as strings.
 *
 * @param {API.Size} bytes
 */
export function size(bytes) {
    let amount = Number(bytes);
    if (amount < 1000) return `${amount} B`;
    let unit = -1;
    do {
        amount /= 1000;
        unit += 1;
    } while (amount >= 999.5 && unit < sizeUnits.length - 1);
    return `${amount < 9.95 ? amount.toFixed(1) : Math.round(amount)} ${sizeUnits[unit]}`;
}

/** @param {Item[]} files */
export function totalSize(files) {
    return size(files.reduce((sum, file) => sum + Number(file.size), 0));
}

const clock = dateFormat({timeStyle: "short"});
const dayOfYear = dateFormat({month: "short", day: "numeric"});
export const day = dateFormat({dateStyle: "medium"});
export const fullDate = dateFormat({dateStyle: "medium", timeStyle: "short"});
/** The date and time, including seconds. */
export const exactDate = dateFormat({dateStyle: "medium", timeStyle: "medium"});

/**
 * The time of day for today, and the date for other days.
 *
 * @param {string | number} text
 */
export function date(text) {
    const time = new Date(text);
    const now = new Date();
    if (time.toDateString() === now.toDateString()) return clock(time);
    return time.getFullYear() === now.getFullYear() ? dayOfYear(time) : day(text);
}

/** The local date in the format of date inputs. */
export function inputDay(time) {
    const two = number => String(number).padStart(2, "0");
    return `${time.getFullYear()}-${two(time.getMonth() + 1)}-${two(time.getDate())}`;
}

/**
 * "10,000"
 *
 * @param {API.Size} count
 */
export function number(count) {
    return String(count).replace(/\B(?=(\d{3})+$)/g, ",");
}

/** @param {API.Size} amount @param {string} one */
export function count(amount, one, many = `${one}s`) {
    return `${number(amount)} ${Number(amount) === 1 ? one : many}`;
}

export function duration(seconds) {
    if (seconds < 60) return count(Math.max(1, Math.round(seconds)), "second");
    if (seconds < 3600) return count(Math.round(seconds / 60), "minute");
    return `${Math.floor(seconds / 3600)} h ${Math.round(seconds % 3600 / 60)} min`;
}

/**
 * The quoted name of a single file, or a count such as "3 items".
 *
 * @param {{name: string}[]} files
 */
export function items(files) {
    return files.length === 1 ? `“${files[0].name}”` : count(files.length, "item");
}

/**
 * Who stored a file or version. The sender of a file request may have given any name.
 *
 * @param {Pick<API.Entry, "uploaded_by" | "sent_by">} entry
 */
export function author({uploaded_by: user, sent_by: sender}) {
    return sender ? `${sender} (guest)` : user ?? "";
}
