// What a user's empty drive shows: the ways to get started.

import {showConnectDialog} from "../accounts/connect-device.js";
import {setupSteps} from "../accounts/setup.js";
import {steps} from "../components/steps.js";
import {showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import {canRead} from "../core/roles.js";
import {linkToFile} from "../core/route.js";
import {openFileRequest, openShareDialog} from "../sharing/dialog.js";
import {iconOf} from "./file-types.js";

const maxShares = 6;

/**
 * @param {Context} context
 * @param {{upload(): void, createFolder(): Promise<Item | null>, signal: AbortSignal}} options
 */
export function welcomePage(context, {upload, createFolder, signal}) {
    const {user, received} = context;
    const withNewFolder = run => () => createFolder().then(folder => folder && run(folder));
    const links = element("div", {class: "start-links"});
    const shared = element("section", {}, element("h2", {}, "Shared with you"), links);
    const showShares = () => {
        const shares = received.shares.filter(share => share.state !== "declined" && canRead(share));
        shared.hidden = shares.length === 0;
        links.replaceChildren(...shares.slice(0, maxShares).map(share => element("a",
            {class: "button", href: linkToFile(share)}, icon(iconOf(share)), element("span", {}, share.name))));
    };
    received.addEventListener("change", showShares, {signal});
    showShares();
    return element("div", {class: "welcome"},
        element("section", {class: "hero"},
            element("div", {class: "words"}, element("h2", {}, `Welcome, ${user.display_name || user.username}`),
                element("p", {class: "desktop"}, "Drop files or folders anywhere on this page."),
                element("p", {}, "You choose what to share, and with whom."),
                button("Upload files", upload, {icon: "upload", kind: "primary"})),
            element("div", {class: "art"}, ["pdf", "sheet", "folder", "document"].map(type => icon(`type-${type}`)))),
        user.administrator && setupSteps(context.cluster, {signal}), shared,
        element("section", {}, element("h2", {}, "Get started"), steps([
            {icon: "device", colour: 2, title: "Connect a device", text: "Sync your computer or phone.",
                action: "Connect", run: () => showConnectDialog(user).catch(showError)},
            {icon: "share", colour: 1, title: "Share a folder", text: "Work on files together.",
                action: "Create shared folder", run: withNewFolder(folder => openShareDialog(folder, user))},
            {icon: "request", colour: 4, title: "Request files", text: "Collect files from anyone.",
                action: "Create request", run: withNewFolder(openFileRequest)},
        ])));
}
