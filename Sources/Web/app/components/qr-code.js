// Renders QR codes as SVG.

import {loadLibraries} from "../vendor/load.js";

/** The light border that ISO/IEC 18004 requires, in modules. */
const quietZone = 4;

/** Returns a QR code of an ASCII text, dark on white in every colour scheme. */
export async function qrCode(text, label) {
    const {qrcode} = await loadLibraries();
    const automaticVersion = 0;
    const code = qrcode(automaticVersion, "L");
    code.addData(text);
    code.make();
    const indexes = [...Array(code.getModuleCount()).keys()];
    const squares = indexes.flatMap(y => indexes.filter(x => code.isDark(y, x))
        .map(x => `M${x + quietZone} ${y + quietZone}h1v1h-1z`));
    const size = indexes.length + 2 * quietZone;
    const image = svg("svg", {viewBox: `0 0 ${size} ${size}`, class: "qr-code", role: "img", "aria-label": label});
    image.append(svg("rect", {width: size, height: size, fill: "#fff"}), svg("path", {d: squares.join("")}));
    return image;
}

function svg(tag, attributes) {
    const node = document.createElementNS("http://www.w3.org/2000/svg", tag);
    for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
    return node;
}
