// The dialog that explains how to connect a computer or phone.

import {edgeURL} from "../api/edges.js";
import {copyField} from "../components/copy-field.js";
import {openDialog} from "../components/dialog.js";
import {labelled, select} from "../components/form.js";
import {qrCode} from "../components/qr-code.js";
import {element} from "../core/dom.js";

const desktopClient = () => step("Sync a folder", "Install the ",
    link("Nextcloud desktop client", "https://nextcloud.com/install/#desktop-files"),
    ", enter the server address, and sign in.");
const phoneApp = url => step("Browse files and upload photos", "Install the ", link("Nextcloud app", url),
    ", enter the server address, and sign in.");
const homeScreen = how => step("Or add Holdfast to your home screen", `Scan the QR code with the camera, and ${how}.`);
const mount = how => step("Or open files without syncing",
    `${how}. Enter the WebDAV address, your username and an app password.`);

/**
 * The first whose `agent` matches the browser is preselected.
 *
 * @type {{key: string, title: string, agent: RegExp, isPhone?: boolean, steps(user: Me): (Node | string)[]}[]}
 */
const systems = [
    {key: "android", title: "Android", agent: /Android/, isPhone: true, steps: () => [
        phoneApp("https://play.google.com/store/apps/details?id=com.nextcloud.client"),
        homeScreen("choose “Add to Home screen” in the browser’s menu")]},
    {key: "ios", title: "iPhone or iPad", agent: /iPhone|iPad/, isPhone: true, steps: () => [
        phoneApp("https://apps.apple.com/app/nextcloud/id1125420102"),
        homeScreen("choose Share, then “Add to Home Screen”")]},
    {key: "windows", title: "Windows", agent: /Windows/, steps: () => [
        desktopClient(), mount("In File Explorer, choose “Map network drive”")]},
    {key: "macos", title: "macOS", agent: /Mac/, steps: () => [
        desktopClient(), mount("In Finder, choose Go, then “Connect to Server”")]},
    {key: "linux", title: "Linux", agent: /^/, steps: ({username, may_have_password: hasPassword}) => [
        desktopClient(),
        step("Or sync from a terminal", element("code", {},
            `holdfast login ${edgeURL("")} ${hasPassword ? `--username ${username}` : "--browser"}\n`
                + `holdfast sync ~/Holdfast ${username}`)),
        mount("Use your file manager or davfs2")]},
];

/** @param {Me} user */
export async function showConnectDialog(user) {
    const code = await qrCode(edgeURL("/"), "QR code of the server address");
    const instructions = element("div", {class: "result"});
    const show = key => {
        const {steps, isPhone} = systems.find(system => system.key === key) ?? systems[0];
        instructions.replaceChildren(...steps(user), copyField("Server address", edgeURL("")),
            isPhone ? code : copyField("WebDAV address", edgeURL("/dav/")));
    };
    const {key} = systems.find(({agent}) => agent.test(navigator.userAgent)) ?? systems[0];
    show(key);
    const isLoopback = /^(localhost|127\.[\d.]+|\[::1\])$/.test(location.hostname);
    openDialog({
        title: "Connect a device", kind: "connect",
        content: element("div", {class: "result"},
            labelled("Device", select(systems, key, {onchange: ({target}) => show(target.value)})), instructions,
            isLoopback && element("p", {class: "hint"},
                "This address works only on this computer. Other devices need the server’s network address.")),
    });
}

function step(title, ...text) {
    return element("div", {}, element("h3", {}, title), element("p", {}, text));
}

function link(text, href) {
    return element("a", {href, target: "_blank", rel: "noopener noreferrer"}, text);
}
