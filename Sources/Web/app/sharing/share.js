// The dialogs for sharing and for requesting files, and copying a link with one click.

import {accessTo, createLink, linksTo, revealLink, rules as readRules} from "../api/sharing.js";
import {showFormDialog} from "../components/dialog.js";
import {field} from "../components/form.js";
import {SavingDialog} from "../components/saving-dialog.js";
import {showError, toast} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {folderName} from "../core/locations.js";
import {loadNames, nameOf} from "../core/display-names.js";
import {canRead} from "../core/roles.js";
import {linkToFile} from "../core/route.js";
import {iconOf} from "../files/file-types.js";
import {sharingEvents} from "./dialog.js";
import {isGuestLink, offerLink} from "./guest.js";
import {LinkCard, copy, describeRules, isActive, passwordField, summaryOf, titleOfLink} from "./links.js";
import {locationNotice, locationsIn} from "./photo-locations.js";
import {usersSection} from "./users.js";

/** @param {Item} file @param {Me} user */
export async function showShareDialog(file, user) {
    const dialog = new SavingDialog();
    const [access, rules] = await Promise.all([accessTo(file), readRules()]);
    const invite = async (address, role) => {
        if (dialog.editor && !await dialog.editor.flush()) return false;
        const status = await offerLink(file, user, address, role);
        // The link may exist even if it couldn't be sent.
        await links.load();
        if (status) dialog.showStatus(status);
        return status !== null;
    };
    const [users, links] = await Promise.all(
        [usersSection(file, user, dialog, access, invite), linksSection(file, user, dialog, access, rules)]);
    await dialog.show(`Share “${titleOf(file)}”`, icon(iconOf(file)), [users, links.section]);
}

/** @param {Item} file */
function titleOf(file) {
    return /[/:]/.test(file.path) ? file.name : folderName(file);
}

/**
 * The icon and title for an item to which the user has no link. A padlock means that no link opens it.
 *
 * @param {Access} access
 */
function exposureOf({links, inherited, complete}) {
    const above = inherited.find(isActive);
    if (above) return ["link", `Shared by a link to “${titleOf(above.through)}”`];
    if (links.filter(isActive).some(canRead)) return ["link", "Shared by a link below"];
    if (!complete) return ["link", "You have no link of your own"];
    if (links.some(isActive)) return ["lock", "No link for viewing"];
    return ["lock", links.length + inherited.length > 0 ? "No active link" : "No link"];
}

/**
 * @param {Item} file
 * @param {Me} user
 * @param {SavingDialog} dialog
 * @param {Access} initialAccess
 * @param {Rules} initialRules
 */
async function linksSection(file, user, dialog, initialAccess, initialRules) {
    const section = element("section");
    const locations = locationNotice(initialRules.allow_links && locationsIn(file));
    let rules = initialRules;
    const create = async ({currentTarget: control}) => {
        if (rules.require_password) {
            await showFormDialog({title: "Create a link", action: "Create link", content: passwordField(rules),
                save: ({password}) => createLink(file, {password})});
            return load().catch(showError);
        }
        control.disabled = true;
        // The link may exist even if the response is lost.
        dialog.save(() => createLink(file, {}).finally(load)).then(() => { control.disabled = false; });
    };
    /** @param {Link} link */
    const edit = async link => {
        if (await dialog.editor?.flush() ?? true) await showLink(link.through ?? file, link).then(load).catch(showError);
    };
    /** @param {string} symbol @param {string} title @param {Children} details @param {Child} control */
    const row = (symbol, title, details, control) => [element("span", {class: "avatar large"}, icon(symbol)),
        element("p", {}, element("b", {}, title), element("small", {}, details)), control];
    /** @param {Link} link */
    const listed = link => {
        const isRequest = link.role === "uploader";
        const title = link.label || titleOfLink(link);
        return element("li", {class: "entry"}, row(isRequest ? "request" : "link", title,
            [isRequest && "File request · ", link.through ? `From “${titleOf(link.through)}” · ` : null,
                nameOf(link.created_by), ` · ${summaryOf(link)}`],
            button("Edit", () => edit(link), {kind: "quiet", "aria-label": `Edit “${title}”`})));
    };

    async function load() {
        let access;
        [access, rules] = await Promise.all([accessTo(file), readRules()]);
        await show(access);
    }

    /** @param {Access} access */
    async function show(access) {
        const {links, inherited, complete} = access;
        links.sort((one, two) => one.created_at.localeCompare(two.created_at));
        await loadNames([...links, ...inherited].filter(link => link.detail).map(link => link.created_by));
        // Somebody else's link ends when they leave, and a guest's when it is withdrawn, so the user gets their own.
        const main = links.find(link => canRead(link) && link.created_by === user.username && !isGuestLink(link));
        const others = [...links.filter(link => link !== main), ...inherited];
        const [symbol, state] = exposureOf(access);
        dialog.editor = main && new LinkCard(file, main, rules, dialog, load);
        section.replaceChildren(dialog.editor?.element ?? element("div", {class: "link-card off"},
            element("div", {class: "entry"}, row(symbol, state,
                describeRules(rules) || "A link works without an account",
                button("Create link", create, {icon: "link", disabled: !rules.allow_links})))), locations);
        if (others.length > 0) {
            section.append(element("h3", {}, "Other links"), element("ul", {class: "other-links"}, others.map(listed)));
        }
        if (!complete) {
            section.append(element("p", {class: "hint incomplete"},
                "Others may have access through shares or links that you can’t see."));
        }
        section.querySelector(".button")?.focus();
    }

    await show(initialAccess);
    return {section, load};
}

/** @param {Item} file @param {Link} link */
async function showLink(file, link) {
    const rules = await readRules();
    const dialog = new SavingDialog();
    const card = dialog.editor = new LinkCard(file, link, rules, dialog, () => card.element.closest("dialog")?.close());
    return dialog.show(`${link.role === "uploader" ? "File request for" : "Link to"} “${titleOf(file)}”`,
        icon(iconOf(file)), [card.element, locationNotice(canRead(link) && locationsIn(file))]);
}

/**
 * @param {Item} folder
 * @param {Link | null} link null to create a request
 */
export async function showFileRequest(folder, link) {
    const rules = await readRules();
    if (!link && !rules.allow_links) throw new Error(`${describeRules(rules)}, which includes file requests`);
    const request = link ?? await showFormDialog({
        title: "Request files", action: "Create link",
        content: [
            field("Title", "label", {maxlength: 80, placeholder: "Photos of the wedding", hint: "Senders see this"}),
            rules.require_password && passwordField(rules),
            element("p", {class: "hint"},
                `Anyone with the link can upload to “${titleOf(folder)}”, without seeing what is in it.`),
        ],
        save: ({label, password}) => createLink(folder, {role: "uploader", label: label.trim(), password}),
    });
    const current = request && (await linksTo(folder)).find(({id}) => id === request.id);
    if (current) await showLink(folder, current);
}

/** Lookups in progress by file ID, so that a double click creates only one link. */
const lookups = new Map();

/**
 * Copies a link with which anyone can view the file, and creates it if the file has no links.
 *
 * @param {Item} file
 * @param share opens the share dialog, if the user has to choose the link
 */
export async function copyLink(file, share) {
    if (!lookups.has(file.id)) lookups.set(file.id, viewLink(file).finally(() => lookups.delete(file.id)));
    try {
        const pending = lookups.get(file.id);
        await copy(pending);
        if (!await pending) share(file);
        else locationsIn(file).then(text => text && toast(text));
    } catch (error) {
        showError(error, `Couldn’t create a link to “${file.name}”`);
    }
    sharingEvents.dispatchEvent(new Event("change"));
}

/** @param {Item} file */
export function copyInternalLink(file) {
    return copy(Promise.resolve({path: `/ui/${linkToFile(file)}`, note: "It works only for users with access"}));
}

/**
 * Returns null if the file has a restricted link or a file request, which an open link would bypass, or if the rules
 * allow no open link.
 *
 * @param {Item} file
 */
async function viewLink(file) {
    const [links, rules] = await Promise.all([linksTo(file), readRules()]);
    if (!rules.allow_links || rules.require_password) return null;
    /** @param {Link} link */
    const isOpen = link => link.role === "viewer"
        && !(link.detail || link.label || link.max_downloads || link.password || link.expires_at);
    if (!links.every(isOpen)) return null;
    const [known] = links;
    const {path} = await (known ? revealLink(file, known) : createLink(file, {}));
    const days = rules.max_lifetime_days;
    return {path, note: `Anyone with the link can view${days ? ` for ${format.count(days, "day")}` : ""}`};
}
