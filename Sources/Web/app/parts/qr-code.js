// Draws a QR code (ISO/IEC 18004): bytes, error correction level L, versions 1 to 9, which hold 230 bytes.

/** For each version: the codewords in all, the blocks, and the codewords for correction in each block. */
const versions = [
    [26, 1, 7], [44, 1, 10], [70, 1, 15], [100, 1, 20], [134, 1, 26],
    [172, 2, 18], [196, 2, 20], [242, 2, 24], [292, 2, 30],
];
const quietModules = 4;

const masks = [
    (x, y) => (x + y) % 2, (x, y) => y % 2, x => x % 3, (x, y) => (x + y) % 3,
    (x, y) => (Math.floor(y / 2) + Math.floor(x / 3)) % 2, (x, y) => x * y % 2 + x * y % 3,
    (x, y) => (x * y % 2 + x * y % 3) % 2, (x, y) => ((x + y) % 2 + x * y % 3) % 2,
];

/** An image of a text, dark on white in every colour scheme. */
export function qrCode(text, label) {
    const rows = modulesOf(new TextEncoder().encode(text));
    const size = rows.length + 2 * quietModules;
    const image = draw("svg", {viewBox: `0 0 ${size} ${size}`, class: "qr-code", role: "img", "aria-label": label});
    const dark = rows.flatMap((row, y) => row.map((isDark, x) =>
        isDark ? `M${x + quietModules} ${y + quietModules}h1v1h-1z` : ""));
    image.append(draw("rect", {width: size, height: size, fill: "#fff"}), draw("path", {d: dark.join("")}));
    return image;
}

function draw(name, attributes) {
    const made = document.createElementNS("http://www.w3.org/2000/svg", name);
    for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
    return made;
}

/** The rows of the code, with true for each dark module. */
function modulesOf(bytes) {
    // A mode of 4 bits and a length of 8 come before the bytes.
    const index = versions.findIndex(([all, blocks, correcting]) => bytes.length + 2 <= all - blocks * correcting);
    if (index < 0) throw new RangeError("the text is too long for a QR code");
    const bits = bitsOf(codewords(bytes, versions[index]));
    const codes = masks.map((mask, number) => new Code(index + 1).fill(bits, mask, number).rows);
    const penalties = codes.map(penaltyOf);
    return codes[penalties.indexOf(Math.min(...penalties))];
}

function bitsOf(words) {
    return words.flatMap(word => [7, 6, 5, 4, 3, 2, 1, 0].map(bit => (word >> bit) & 1));
}

// Codewords

function codewords(bytes, [all, blockCount, correcting]) {
    const length = all - blockCount * correcting;
    // The mode of 4 bits moves everything by half a byte.
    const halves = [4, ...[bytes.length, ...bytes].flatMap(byte => [byte >> 4, byte & 15]), 0];
    const data = [];
    for (let at = 0; at < halves.length; at += 2) data.push(halves[at] << 4 | halves[at + 1]);
    for (let pad = 0xec; data.length < length; pad ^= 0xec ^ 0x11) data.push(pad);
    const size = length / blockCount;
    const blocks = Array.from({length: blockCount}, (_, block) => data.slice(block * size, (block + 1) * size));
    return [...interleave(blocks), ...interleave(blocks.map(block => correctionOf(block, correcting)))];
}

function interleave(blocks) {
    return blocks[0].flatMap((_, at) => blocks.map(block => block[at]));
}

/** Multiplies in the field with 256 elements. */
function multiply(one, two) {
    let product = 0;
    for (let bit = 7; bit >= 0; bit -= 1) {
        product = (product << 1) ^ ((product >> 7) * 0x11d);
        if ((two >> bit) & 1) product ^= one;
    }
    return product;
}

/** The rest of a division by the Reed-Solomon polynomial of this degree. */
function correctionOf(block, degree) {
    let divisor = [1];
    for (let root = 1, step = 0; step < degree; step += 1, root = multiply(root, 2)) {
        divisor = [...divisor, 0].map((factor, at) => factor ^ multiply(divisor[at - 1] ?? 0, root));
    }
    const rest = [...block, ...Array(degree).fill(0)];
    for (let at = 0; at < block.length; at += 1) {
        const factor = rest[at];
        divisor.forEach((part, offset) => { rest[at + offset] ^= multiply(part, factor); });
    }
    return rest.slice(block.length);
}

// Modules

class Code {
    rows;
    #version;
    #size;

    constructor(version) {
        this.#version = version;
        this.#size = 17 + 4 * version;
        this.rows = Array.from({length: this.#size}, () => Array(this.#size).fill(null));
        this.#drawPatterns();
    }

    /** Puts the bits into what the patterns leave free, from the lower right, up and down in pairs of columns. */
    fill(bits, mask, number) {
        this.#drawFormat(number);
        let next = 0;
        let isUpward = true;
        for (let right = this.#size - 1; right > 0; right -= 2, isUpward = !isUpward) {
            // The column of the timing pattern has no data.
            if (right === 6) right = 5;
            for (let step = 0; step < this.#size; step += 1) {
                const y = isUpward ? this.#size - 1 - step : step;
                for (const x of [right, right - 1]) {
                    if (this.rows[y][x] !== null) continue;
                    this.rows[y][x] = Boolean(bits[next]) !== (mask(x, y) === 0);
                    next += 1;
                }
            }
        }
        return this;
    }

    #drawPatterns() {
        const last = this.#size - 7;
        for (const [x, y] of [[3, 3], [last + 3, 3], [3, last + 3]]) this.#drawSquares(x, y, 4, [0, 1, 3]);
        const middles = this.#version > 6 ? [(6 + last) / 2] : [];
        const places = this.#version > 1 ? [6, ...middles, last] : [];
        for (const y of places) {
            for (const x of places) if (this.rows[y][x] === null) this.#drawSquares(x, y, 2, [0, 2]);
        }
        for (let at = 8; at <= last - 2; at += 1) this.rows[6][at] = this.rows[at][6] = at % 2 === 0;
        if (this.#version < 7) return;
        const bits = withCheck(this.#version, 12, 0x1f25);
        for (let bit = 0; bit < 18; bit += 1) {
            const [near, far] = [Math.floor(bit / 3), this.#size - 11 + bit % 3];
            this.rows[near][far] = this.rows[far][near] = Boolean((bits >> bit) & 1);
        }
    }

    /** Squares around a middle, of which those at some distances are dark. */
    #drawSquares(left, top, reach, dark) {
        for (let y = -reach; y <= reach; y += 1) {
            for (let x = -reach; x <= reach; x += 1) {
                const isInside = (top + y) in this.rows && (left + x) in this.rows;
                if (isInside) this.rows[top + y][left + x] = dark.includes(Math.max(Math.abs(x), Math.abs(y)));
            }
        }
    }

    /** The level and the mask, twice. */
    #drawFormat(mask) {
        const levelL = 1;
        const bits = withCheck(levelL << 3 | mask, 10, 0x537) ^ 0x5412;
        const end = this.#size - 1;
        for (let bit = 0; bit < 15; bit += 1) {
            const isDark = Boolean((bits >> bit) & 1);
            // Both copies leave out the timing patterns.
            const near = bit < 6 ? bit : bit < 8 ? bit + 1 : bit === 8 ? 7 : 14 - bit;
            if (bit < 8) this.rows[near][8] = this.rows[8][end - bit] = isDark;
            else this.rows[8][near] = this.rows[end - 14 + bit][8] = isDark;
        }
        this.rows[end - 7][8] = true;
    }
}

/** A number with the rest of its division by a polynomial, as a check (BCH code). */
function withCheck(number, degree, polynomial) {
    let rest = number << degree;
    for (let bit = 31 - Math.clz32(rest); bit >= degree; bit -= 1) {
        if ((rest >> bit) & 1) rest ^= polynomial << (bit - degree);
    }
    return number << degree | rest;
}

/** How hard a code is to read: long runs of a colour, and what looks like a corner. */
function penaltyOf(rows) {
    const columns = rows.map((_, x) => rows.map(row => row[x]));
    const text = [...rows, ...columns].map(line => line.map(Number).join("")).join("\n");
    const runs = text.match(/0{5,}|1{5,}/g) ?? [];
    const corners = text.match(/(?=00001011101|10111010000)/g) ?? [];
    return runs.reduce((sum, run) => sum + run.length - 2, 0) + 40 * corners.length;
}
