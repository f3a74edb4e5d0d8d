// Removes the location from a photo or a video, without decoding its pixels.
//
// A location hides in many places: Exif's GPS directory, a camera's private notes, XMP, IPTC, a second image or a video
// behind the first, and a video's tracks of timed data. So this keeps only what it knows to be harmless, and gives up on
// whatever it can't parse. Where a format has offsets, the rest is overwritten with zeros, so that nothing moves.

/** @typedef {{type: string, start: number, body: number, end: number}} Box */

/** Bounds what is read into memory at once. A video's samples never are. */
const maxReadBytes = 256 << 20;
const maxBoxes = 100_000;
const exifDirectory = 0x8769;
/** The camera, orientation, resolution, dates, exposure and colour space (Exif 2.32 §4.6). */
const keptTags = [0x10f, 0x110, 0x112, 0x11a, 0x11b, 0x128, 0x132, 0x213, 0x829a, 0x829d, 0x8827, 0x9000, 0x9003, 0x9004,
    0x920a, 0xa001, 0xa002, 0xa003, 0xa405, 0xa434];
const bytesOfType = [0, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8, 4];
/** @type {Record<string, RegExp | undefined>} The boxes that stay, by their parent (ISO/IEC 14496-12). */
const keptBoxes = {
    file: /ftyp|styp|moov|mdat|moof|mfra|sidx|meta/, moov: /mvhd|trak|mvex|iods/, trak: /tkhd|edts|mdia|tapt/,
    mdia: /mdhd|hdlr|minf|elng/, moof: /mfhd|traf/, meta: /hdlr|pitm|iinf|iloc|iref|iprp|idat|dinf|grpl/,
};

/**
 * Whether it is worth downloading a file for `stripLocation`.
 *
 * @param {string} name
 */
export const mayStripLocation = name => /\.(jpe?g|jpe|jfif|png|webp|hei[cf]|hif|avif|mp4|m4v|mov|qt|3g[p2])$/i.test(name);

/**
 * Returns the file without any location, or null if that can't be done.
 *
 * @param {Blob} blob
 * @returns {Promise<Blob | null>}
 */
export async function stripLocation(blob) {
    try {
        const head = textOf(await read(blob, 0, Math.min(12, blob.size)), 0, 12);
        if (/^....(ftyp(?!crx)|moov|mdat|wide)/s.test(head)) return await new BoxFile(blob).strip();
        const strip = head.startsWith("\xff\xd8") ? stripJPEG : head.startsWith("\x89PNG") ? stripPNG
            : /^RIFF....WEBP/s.test(head) && stripWebP;
        return strip ? new Blob(strip(await read(blob, 0, blob.size))) : null;
    } catch (error) {
        if (error instanceof RangeError) return null;
        throw error;
    }
}

/**
 * Fails as a read beyond the end of a `DataView` does.
 *
 * @param {unknown} condition
 * @returns {asserts condition}
 */
function check(condition) {
    if (!condition) throw new RangeError("The file is malformed, or has a part that can’t be cleaned");
}

/** @param {Blob} blob @param {number} start @param {number} end */
async function read(blob, start, end) {
    check(start <= end && end <= blob.size && end - start <= maxReadBytes);
    return new Uint8Array(await blob.slice(start, end).arrayBuffer());
}

/** @param {Uint8Array} bytes */
const viewOf = bytes => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
/** @param {Uint8Array} bytes @param {number} start */
const textOf = (bytes, start, count = 4) => String.fromCharCode(...bytes.subarray(start, start + count));

/**
 * Overwrites all of an Exif block but its `keptTags`.
 *
 * @param {Uint8Array} block from the TIFF header on
 */
function stripExif(block) {
    const [old, isLittle] = [block.slice(), block[0] === 0x49];
    const view = viewOf(old);
    check(view.getUint16(2, isLittle) === 42);
    block.fill(0, 8);
    /** @param {number} directory @param {boolean} isRoot */
    const copy = (directory, isRoot) => {
        let kept = 0;
        for (let index = 0; index < view.getUint16(directory, isLittle); index += 1) {
            const entry = directory + 2 + 12 * index;
            const [tag, offset] = [view.getUint16(entry, isLittle), view.getUint32(entry + 8, isLittle)];
            const size = bytesOfType[view.getUint16(entry + 2, isLittle)] * view.getUint32(entry + 4, isLittle);
            if (tag === exifDirectory && isRoot) copy(offset, isRoot = false);
            else if (!keptTags.includes(tag) || !(size <= 256)) continue;
            else if (size > 4) block.set(old.subarray(offset, offset + size), offset);
            block.set(old.subarray(entry, entry + 12), directory + 2 + 12 * kept++);
        }
        viewOf(block).setUint16(directory, kept, isLittle);
    };
    copy(view.getUint32(4, isLittle), true);
}

/**
 * Keeps the first image, with its colours and its Exif block (ITU-T T.81 §B.1).
 *
 * @param {Uint8Array} bytes
 */
function stripJPEG(bytes) {
    const [view, parts] = [viewOf(bytes), [bytes.subarray(0, 2)]];
    for (let start = 2, end; parts.length < maxBoxes; start = end) {
        while (view.getUint16(start) === 0xffff) start += 1;
        const [marker, name] = [view.getUint16(start), textOf(bytes, start + 4)];
        check(marker >= 0xffc0);
        if (marker === 0xffd9) return [...parts, bytes.subarray(start, start + 2)];
        end = start + 2 + view.getUint16(start + 2);
        // A scan's pixels follow its header, up to the next marker that isn't a restart.
        while (marker === 0xffda && (view.getUint16(end) <= 0xff00 || (bytes[end + 1] & 0xf8) === 0xd0)) end += 1;
        const isExif = marker === 0xffe1 && name === "Exif";
        if (isExif) stripExif(bytes.subarray(start + 10, end));
        if (marker < 0xffe0 || isExif || ["JFIF", "ICC_", "Adob"].includes(name)) parts.push(bytes.subarray(start, end));
    }
    throw new RangeError("The file has too many segments");
}

/** @param {Uint8Array} bytes */
function stripPNG(bytes) {
    const [view, parts] = [viewOf(bytes), [bytes.subarray(0, 8)]];
    for (let start = 8, end, type = ""; type !== "IEND"; start = end) {
        [type, end] = [textOf(bytes, start + 4), start + 12 + view.getUint32(start)];
        check(parts.length < maxBoxes);
        if (type === "eXIf") {
            stripExif(bytes.subarray(start + 8, end - 4));
            let crc = -1;
            for (const byte of bytes.subarray(start + 4, end - 4)) {
                crc ^= byte;
                for (let bit = 0; bit < 8; bit += 1) crc = crc >>> 1 ^ (crc & 1) * 0xedb88320;
            }
            view.setInt32(end - 4, ~crc);
        }
        if (/IHDR|PLTE|IDAT|IEND|tRNS|gAMA|cHRM|sRGB|iCCP|cICP|sBIT|pHYs|bKGD|acTL|fcTL|fdAT|eXIf/.test(type)) {
            parts.push(bytes.subarray(start, end));
        }
    }
    return parts;
}

/**
 * See RFC 9649 §2.7.
 *
 * @param {Uint8Array} bytes
 */
function stripWebP(bytes) {
    const view = viewOf(bytes);
    const fileEnd = 8 + view.getUint32(4, true);
    for (let start = 12, end; start < fileEnd; start = end + end % 2) {
        const type = textOf(bytes, start);
        end = start + 8 + view.getUint32(start + 4, true);
        // This flag announces XMP.
        if (type === "VP8X") bytes[start + 8] &= ~4;
        if (type === "EXIF") stripExif(bytes.subarray(start + (textOf(bytes, start + 8) === "Exif" ? 14 : 8), end));
        else if (!/VP8[ LX]|ALPH|ANIM|ANMF|ICCP/.test(type)) bytes.fill(0, start + 8, end).set([0x4a, 0x55, 0x4e, 0x4b], start);
    }
    return [bytes.subarray(0, fileEnd)];
}

/** HEIC, AVIF, MP4 and QuickTime: a tree of boxes, which refer to pixels and other data by offsets into the file. */
class BoxFile {
    #blob;
    /** @type {{start: number, bytes: Uint8Array}[]} */
    #patches = [];
    #boxCount = 0;
    #hasMedia = false;
    #hasDataTrack = false;

    /** @param {Blob} blob */
    constructor(blob) {
        this.#blob = blob;
    }

    async strip() {
        const types = (await this.#clean({type: "file", start: 0, body: 0, end: this.#blob.size})).map(({type}) => type);
        // The samples of fragments aren't in their track's tables.
        check(this.#hasMedia && !(this.#hasDataTrack && types.includes("moof")));
        let end = 0;
        const parts = this.#patches.sort((one, two) => one.start - two.start).flatMap(({start, bytes}) => {
            const before = this.#blob.slice(end, start);
            check(start >= end && (end = start + bytes.length) <= this.#blob.size);
            return [before, bytes];
        });
        return new Blob([...parts, this.#blob.slice(end)]);
    }

    /** @param {Box} parent */
    async #children(parent) {
        const boxes = [];
        // This one begins with a version.
        let start = parent.body + (parent.type === "meta" ? 4 : 0);
        // QuickTime may end a list with four zeros.
        while (start + 8 <= parent.end) {
            const header = await read(this.#blob, start, Math.min(start + 16, parent.end));
            const size = viewOf(header).getUint32(0);
            const end = size === 0 ? parent.end : start + (size === 1 ? Number(viewOf(header).getBigUint64(8)) : size);
            const body = start + (size === 1 ? 16 : 8);
            check(body <= end && end <= parent.end && (this.#boxCount += 1) < maxBoxes);
            boxes.push({type: textOf(header, 4), start, body, end});
            start = end;
        }
        return boxes;
    }

    /**
     * Returns the first descendant on a path, whose parts are patterns.
     *
     * @param {Box} box
     * @param {string} path
     */
    async #find(box, path) {
        for (const type of path.split("/")) {
            const child = (await this.#children(box)).find(child => new RegExp(type).test(child.type));
            check(child);
            box = child;
        }
        return {...box, bytes: await read(this.#blob, box.body, box.end)};
    }

    /**
     * Returns the children.
     *
     * @param {Box} parent
     */
    async #clean(parent) {
        const children = await this.#children(parent);
        for (const box of children) {
            const isKept = keptBoxes[parent.type]?.test(box.type) && (box.type !== "trak" || await this.#cleanTrack(box))
                && (box.type !== "meta" || await this.#cleanItems(box));
            if (isKept && /trak|meta/.test(box.type)) this.#hasMedia = true;
            if (!isKept) this.#erase(box.body, box.end, box.start + 4);
            else if (keptBoxes[box.type]) await this.#clean(box);
        }
        return children;
    }

    /** @param {number} start @param {number} end @param {number} [typeOffset] a type to replace with "free" */
    #erase(start, end, typeOffset) {
        check(end - start <= maxReadBytes && this.#patches.length < 10 * maxBoxes);
        this.#patches.push({start, bytes: new Uint8Array(end - start)});
        if (typeOffset) this.#patches.push({start: typeOffset, bytes: new TextEncoder().encode("free")});
    }

    /**
     * Returns whether a track has images or sound. If not, it erases its samples.
     *
     * @param {Box} track
     */
    async #cleanTrack(track) {
        if (/vide|soun|pict|auxv/.test(textOf((await this.#find(track, "mdia/hdlr")).bytes, 8))) return true;
        this.#hasDataTrack = true;
        const tables = await Promise.all(["stsz", "stsc", "stco|co64"].map(type => this.#find(track, `mdia/minf/stbl/${type}`)));
        const [sizes, runs, offsets] = tables.map(({bytes}) => viewOf(bytes));
        for (let chunk = 0, run = 0, sample = 0; chunk < offsets.getUint32(4); chunk += 1) {
            // A run says how many samples each chunk has, from a chunk on. Those are numbered from 1.
            if (run + 1 < runs.getUint32(4) && runs.getUint32(20 + 12 * run) === chunk + 1) run += 1;
            const start = tables[2].type === "co64" ? Number(offsets.getBigUint64(8 + 8 * chunk)) : offsets.getUint32(8 + 4 * chunk);
            const count = runs.getUint32(12 + 12 * run);
            let size = count * sizes.getUint32(4);
            for (let left = size > 0 ? 0 : count; left > 0; left -= 1) size += sizes.getUint32(12 + 4 * sample++);
            this.#erase(start, start + size);
        }
        return false;
    }

    /**
     * Returns whether a `meta` box describes images. If so, it cleans its other items (ISO/IEC 23008-12).
     *
     * @param {Box} meta
     */
    async #cleanItems(meta) {
        if (textOf(await read(this.#blob, meta.body, Math.min(meta.body + 24, meta.end)), 20) !== "pict") return false;
        const [list, {bytes}] = [await this.#find(meta, "iinf"), await this.#find(meta, "iloc")];
        const items = new Map();
        for (const entry of await this.#children({...list, body: list.body + (list.bytes[0] === 0 ? 6 : 8)})) {
            const fields = await read(this.#blob, entry.body, entry.end);
            check(fields[0] >= 2);
            const [id, place] = fields[0] === 2 ? [viewOf(fields).getUint16(4), 8] : [viewOf(fields).getUint32(4), 10];
            items.set(id, {type: textOf(fields, place), offset: entry.body + place});
        }
        let position = 6;
        /** @param {number} size */
        const next = size => {
            check((position += size) <= bytes.length);
            return bytes.subarray(position - size, position).reduce((value, byte) => value * 256 + byte, 0);
        };
        const [version, idBytes] = [bytes[0], bytes[0] < 2 ? 2 : 4];
        for (let left = next(idBytes); left > 0; left -= 1) {
            const [item, method] = [items.get(next(idBytes)), version > 0 ? next(2) : 0, next(2)];
            const base = next(bytes[5] >> 4) + (method === 1 ? (await this.#find(meta, "idat")).body : 0);
            const extents = Array.from({length: next(2)}, () =>
                [next(version > 0 ? bytes[5] & 15 : 0), base + next(bytes[4] >> 4), next(bytes[4] & 15)]);
            if (/hvc1|av01|grid|iovl|iden|tmap/.test(item?.type)) continue;
            check(item && method < 2 && extents.length === 1 && extents[0][2] > 0);
            const [[, start, size]] = extents;
            if (item.type !== "Exif") {
                this.#erase(start, start + size, item.offset);
                continue;
            }
            const block = await read(this.#blob, start, start + size);
            stripExif(block.subarray(4 + viewOf(block).getUint32(0)));
            this.#patches.push({start, bytes: block});
        }
        return true;
    }
}
