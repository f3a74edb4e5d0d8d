// Sharing with an email address that has no account. It gets a link of its own, which can be removed separately.

import {mailLink, mailPreferences} from "../api/mail.js";
import {createLink, linksTo, revealLink, rules as readRules} from "../api/sharing.js";
import {openDialog} from "../components/dialog.js";
import {createForm, field} from "../components/form.js";
import {button, element} from "../core/dom.js";
import {canEdit} from "../core/roles.js";
import {copy, describeRules, isActive, passwordField, summaryOf, titleOfLink} from "./links.js";
import {locationNotice, locationsIn} from "./photo-locations.js";

/**
 * Whether `offerLink` made this link for one address.
 *
 * @param {Link} link
 */
export function isGuestLink({label}) {
    return /^For \S+@\S+$/.test(label);
}

/**
 * Offers to send or copy a link with at most the role `wanted`. Returns a status text, or null if cancelled.
 *
 * @param {Item} file
 * @param {Me} user
 */
export async function offerLink(file, user, address, wanted) {
    const [rules, links, {available: canMail}] = await Promise.all(
        [readRules(), linksTo(file), mailPreferences().catch(() => ({available: false}))]);
    const unknown = `No account was found for ${address}.`;
    if (!rules.allow_links) throw new Error(`${unknown} ${describeRules(rules)}, so ask for an account to be added`);
    const role = !canEdit({role: wanted}) ? wanted : file.kind === "folder" ? "editor" : "viewer";
    // Senders see a file request's label as its heading.
    const label = `${role === "uploader" ? "Files from" : "For"} ${address.toLowerCase()}`;
    /** @type {Link | API.LinkURL | undefined} */
    let link = links.filter(isActive)
        .find(known => known.label === label && known.role === role && known.created_by === user.username);
    let isBusy = false;
    let isCopying = !canMail;

    /** Creates the link only once, so that it can still be copied if the email is refused. */
    async function ensureLink(password) {
        link ??= await createLink(file, {label, role, password: password || undefined});
        form.querySelector("[name=password]")?.setAttribute("readonly", "");
        return link;
    }

    async function deliver(password) {
        if (!isCopying) {
            await mailLink(file, await ensureLink(password), [address]);
            return "Email is on its way";
        }
        let status = "";
        await copy(ensureLink(password)
            .then(async link => ({..."path" in link ? link : await revealLink(file, link), note: label})),
            () => { status = "Link copied"; });
        return status;
    }

    function submitToCopy() {
        isCopying = true;
        form.requestSubmit();
        isCopying = false;
    }

    const form = createForm({
        action: canMail ? "Send link" : "Copy link",
        buttons: [button("Cancel", () => close(null)), canMail && button("Copy link", submitToCopy)],
        content: [
            element("p", {}, `${unknown} You can give them a link instead. ${titleOfLink({role})}.`),
            role !== "uploader" && locationNotice(locationsIn(file)),
            link ? element("p", {class: "hint"}, `You already have a link for them. ${summaryOf(link)}.`)
                : rules.require_password ? passwordField(rules)
                    : field("Password (optional)", "password",
                        {maxlength: 200, autocapitalize: "none", spellcheck: "false", hint: describeRules(rules) || null}),
            canMail && element("p", {class: "hint"}, "A password isn’t included in the email. Send it separately."),
        ],
        send: async ({password}) => {
            if (isBusy) return;
            isBusy = true;
            close(await deliver(password).finally(() => { isBusy = false; }));
        },
    });
    const {close, finished} = openDialog({title: "Share by link", content: form});
    (form.querySelector("[name=password]") ?? form.querySelector(".primary"))?.focus();
    return finished;
}
