// A dialog for picking a destination in the user's drive, team drives and shared folders.

import * as drive from "../api/drive.js";
import {openDialog} from "../components/dialog.js";
import {toast, showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import {folderName, ownDrivePath} from "../core/locations.js";
import {canEdit} from "../core/roles.js";
import {readShares} from "../sharing/received.js";

/**
 * @param {object} options
 * @param {string} options.title
 * @param {string} options.action
 * @param {{path: string}} options.start a file whose folder is expanded initially
 * @param {Item[]} options.excluded the items that are being moved, which can't be destinations
 * @param {(folder: Item) => boolean} [options.allows]
 * @returns {Promise<Item | null>} the folder, or null if cancelled
 */
export async function pickFolder({title, action, start, excluded, allows = canEdit}) {
    let roots;
    try {
        roots = await findRoots(allows);
    } catch (error) {
        showError(error, "Couldn’t load folders");
        return null;
    }
    const tree = new FolderTree(roots, new Set(excluded.map(file => file.id)));
    const choose = button(action, () => opened.close(tree.chosen), {kind: "primary"});
    const create = button("New folder", () => tree.promptForFolder(), {icon: "folder-plus"});
    const opened = openDialog({
        title, content: tree.element, kind: "picker",
        buttons: [create, element("span", {class: "spacer"}),
            button("Cancel", () => opened.close(null)), choose],
    });
    tree.element.addEventListener("dblclick", () => opened.close(tree.chosen));
    // The user can choose before the listings arrive.
    tree.openPath(start.path.split("/").slice(0, -1));
    return opened.finished;
}

/** The user's drive, and the team drives and shared folders for which `allows` holds. */
async function findRoots(allows) {
    const [own, shares] = await Promise.all([drive.find(ownDrivePath()), readShares()]);
    const folders = shares.filter(share => share.kind === "folder" && allows(share) && share.state !== "declined");
    return [own, ...folders.filter(({isDrive}) => isDrive), ...folders.filter(({isDrive}) => !isDrive)];
}

/**
 * @typedef {object} Branch
 * @property {Item} folder
 * @property {number} level
 * @property {Branch[] | null} branches null until it is opened
 * @property {HTMLUListElement} group
 * @property {HTMLElement & {branch?: Branch}} item
 * @property {Branch} [parent]
 */

/** @param {Branch["item"] | undefined} item */
const branchOf = item => item?.branch;

class FolderTree {
    chosen;
    element;
    #roots;
    #excluded;
    /** Whether the user has interacted with the tree. */
    #isTouched = false;

    /** @param {Item[]} roots */
    constructor(roots, excluded) {
        this.#excluded = excluded;
        this.#roots = roots.map(root => this.#createBranch(root, 1));
        this.element = element("ul", {
            role: "tree", class: "tree", "aria-label": "Folders",
            onkeydown: event => this.#handleKey(event),
        }, this.#roots.map(({item}) => item));
        this.#choose(this.#roots[0]);
    }

    /**
     * Expands the folders along a path, or the user's drive if the path isn't in the tree.
     *
     * @param {string[]} string
     */
    async openPath([root, ...names]) {
        let branch = this.#roots.find(({folder}) => folder.path === root) ?? this.#roots[0];
        await this.#open(branch);
        if (branch.folder.path !== root) names = [];
        for (const name of names) {
            const next = branch.branches?.find(({folder}) => folder.name === name);
            if (!next) break;
            branch = next;
            await this.#open(branch);
        }
        if (this.#isTouched) return;
        this.#choose(branch);
        branch.item.focus();
    }

    async promptForFolder() {
        this.#isTouched = true;
        // An inline field, to avoid nested dialogs.
        const branch = this.#current;
        await this.#open(branch);
        const input = element("input", {type: "text", "aria-label": "Folder name",
            value: "New folder", maxlength: 255});
        const form = element("form", {class: "new-folder", onsubmit: async event => {
            event.preventDefault();
            try {
                const folder = await drive.createFolder(branch.folder, input.value.trim());
                form.remove();
                this.#choose(this.#addBranch(branch, folder));
            } catch (error) {
                toast(error.message, {kind: "problem"});
            }
        }}, icon("type-folder"), input, button("Create", () => form.requestSubmit(), {kind: "primary"}));
        input.addEventListener("keydown", event => event.stopPropagation());
        branch.group.prepend(form);
        input.focus();
        input.select();
    }

    #current;

    /** @param {Item} folder */
    #createBranch(folder, level) {
        const branch = /** @type {Branch} */ ({folder, level, branches: null, group: element("ul", {role: "group"})});
        const row = element("div", {class: "branch"},
            element("span", {class: "expander", onclick: event => {
                event.stopPropagation();
                this.#toggle(branch);
            }}, icon("chevron-right")),
            icon("type-folder"), element("span", {}, folderName(folder)));
        row.style.paddingInlineStart = `${(level - 1) * 20}px`;
        row.addEventListener("click", () => {
            this.#isTouched = true;
            this.#choose(branch);
            this.#open(branch);
        });
        branch.item = element("li", {
            role: "treeitem", tabindex: -1, "aria-level": level,
            "aria-expanded": "false", "aria-selected": "false", "aria-label": folderName(folder),
        }, row, branch.group);
        branch.item.branch = branch;
        return branch;
    }

    /** @param {Item} folder */
    #addBranch(parent, folder) {
        const branch = this.#createBranch(folder, parent.level + 1);
        branch.parent = parent;
        parent.branches.push(branch);
        parent.group.append(branch.item);
        return branch;
    }

    async #open(branch) {
        branch.item.setAttribute("aria-expanded", "true");
        if (branch.branches) return;
        branch.branches = [];
        try {
            const inside = await drive.childrenOf(branch.folder);
            inside.filter(file => file.kind === "folder" && !this.#excluded.has(file.id))
                .forEach(folder => this.#addBranch(branch, folder));
            branch.item.classList.toggle("leaf", branch.branches.length === 0);
        } catch (error) {
            branch.branches = null;
            showError(error);
        }
    }

    #toggle(branch) {
        if (branch.item.getAttribute("aria-expanded") === "false") this.#open(branch);
        else branch.item.setAttribute("aria-expanded", "false");
    }

    #choose(branch) {
        this.#current?.item.setAttribute("aria-selected", "false");
        this.#current?.item.setAttribute("tabindex", "-1");
        this.#current = branch;
        this.chosen = branch.folder;
        branch.item.setAttribute("aria-selected", "true");
        branch.item.setAttribute("tabindex", "0");
    }

    #handleKey(event) {
        this.#isTouched = true;
        const branch = this.#current;
        const isOpen = branch.item.getAttribute("aria-expanded") === "true";
        const shown = [...this.element.querySelectorAll("[role=treeitem]")]
            .filter(item => item.offsetParent !== null);
        const at = shown.indexOf(branch.item);
        let next = null;
        if (event.key === "ArrowDown") next = branchOf(shown[at + 1]);
        else if (event.key === "ArrowUp") next = branchOf(shown[at - 1]);
        else if (event.key === "ArrowRight") isOpen ? next = branch.branches?.[0] : this.#open(branch);
        else if (event.key === "ArrowLeft") isOpen ? this.#toggle(branch) : next = branch.parent;
        else return;
        event.preventDefault();
        if (!next) return;
        this.#choose(next);
        next.item.focus();
    }
}
