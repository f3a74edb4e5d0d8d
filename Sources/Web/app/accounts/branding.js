// The form in which administrators set the organization's name, logo and colour.

import {branding, setBranding} from "../api/accounts.js";
import {createForm, field} from "../components/form.js";
import {toast} from "../components/toasts.js";
import {button, element} from "../core/dom.js";

const defaultColor = "#0b6e6a";
/** The server's limit, in Base64. */
const maxLogoLength = 128 << 10;

export async function brandingCard() {
    const saved = await branding();
    const preview = element("canvas", {class: "brand-logo", role: "img", "aria-label": "Current logo", hidden: true});
    const problem = element("small", {class: "problem", role: "alert"});
    const remove = button("Remove", () => choose(null));
    const picker = element("input", {type: "file", accept: "image/*", hidden: true, onchange: () => choose(picker.files?.[0])});
    /** @type {string | Promise<string>} */
    let logo = "";
    /** @param {Blob | "" | null} [file] */
    const choose = file => {
        const previous = logo;
        picker.value = problem.textContent = "";
        logo = Promise.resolve(file ? convert(file, preview) : "").catch(() => {
            problem.textContent = "Couldn’t read this image. Choose a PNG, JPEG or SVG file.";
            return previous;
        });
        logo.then(text => { preview.hidden = remove.hidden = !text; });
    };
    choose(saved.logo && new Blob([Uint8Array.from(atob(saved.logo), letter => letter.charCodeAt(0))]));
    const form = createForm({
        action: "Save",
        content: [
            field("Organization name", "name", {value: saved.name, placeholder: "Holdfast", maxlength: 60,
                hint: "Shown on the sign-in page, invitations, links and file requests."}),
            element("div", {class: "logo-picker"}, preview, button("Choose logo", () => picker.click()), remove, picker, problem),
            field("Color", "color", {type: "color", value: saved.color || defaultColor,
                hint: "A light color is darkened, so that white text stays legible on it."}),
        ],
        send: async ({name, color}) =>
            setBranding({name: name.trim(), color: color === defaultColor ? "" : color, logo: await logo})
                .then(() => toast("Saved. The sign-in page and links now show your branding")),
    });
    return element("section", {class: "card"}, element("h2", {}, "Branding"), form);
}

/**
 * Draws any image on a canvas, and returns it as a small PNG in Base64. That drops scripts and metadata.
 *
 * @param {Blob} file
 */
async function convert(file, canvas) {
    const image = element("img", {src: URL.createObjectURL(file)});
    await image.decode().finally(() => URL.revokeObjectURL(image.src));
    const shape = image.naturalWidth / image.naturalHeight || 1;
    for (let height = Math.min(192, 768 / shape); ; height *= .8) {
        Object.assign(canvas, {width: Math.ceil(height * shape), height: Math.ceil(height)});
        Object.assign(canvas.getContext("2d"), {imageSmoothingQuality: "high"}).drawImage(image, 0, 0, canvas.width, canvas.height);
        const [, text] = canvas.toDataURL("image/png").split(",");
        if (text.length <= maxLogoLength) return text;
    }
}
