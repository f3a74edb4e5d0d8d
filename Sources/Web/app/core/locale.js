// Dates in the browser's locale.

/**
 * Returns a function that formats a date, or what `new Date` accepts, with these `Intl.DateTimeFormat` options.
 *
 * @param {Intl.DateTimeFormatOptions} options
 * @returns {(time: Date | string | number) => string}
 */
export function dateFormat(options) {
    let formatter;
    return time => {
        const date = new Date(time);
        // A client can set any modification time, and `format` throws beyond the range of `Date`.
        return isNaN(date.getTime()) ? "–" : (formatter ??= createFormatter(options)).format(date);
    };
}

function createFormatter(options) {
    try {
        return new Intl.DateTimeFormat([...navigator.languages], options);
    } catch {
        // Some systems report a malformed language, such as "en-US@posix".
        return new Intl.DateTimeFormat(undefined, options);
    }
}
