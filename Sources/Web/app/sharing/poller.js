// Reloads a visible list after each notification and also periodically, because the socket may be closed, and
// doesn't report changes of links and grants.

const pollIntervalMilliseconds = {open: 15_000, closed: 3_000, connecting: 3_000};
/** Notifications arrive in bursts. */
const debounceMilliseconds = 300;

export class Poller {
    #notifications;
    #read;
    #onRead;
    /** @type {string | null} */
    #shown = null;
    /** @type {number | null} */
    #timer = null;
    #lifetime = new AbortController();

    /** `read(options)` returns the list, and `onRead(list)` is called when it has changed. */
    constructor({notifications, read, onRead}) {
        this.#notifications = notifications;
        this.#read = read;
        this.#onRead = onRead;
        notifications.addEventListener("change", () => this.#refreshIn(debounceMilliseconds),
            {signal: this.#lifetime.signal});
    }

    /** @throws only if the first read fails; later errors keep the list until the next poll */
    async refresh() {
        clearTimeout(this.#timer);
        const {signal} = this.#lifetime;
        try {
            if (!document.hidden || this.#shown === null) this.#update(await this.#read({signal}));
        } catch (error) {
            if (signal.aborted) return;
            if (this.#shown === null) throw error;
        }
        this.#refreshIn(pollIntervalMilliseconds[this.#notifications.state]);
    }

    stop() {
        this.#lifetime.abort();
        clearTimeout(this.#timer);
    }

    #refreshIn(milliseconds) {
        clearTimeout(this.#timer);
        if (this.#lifetime.signal.aborted) return;
        this.#timer = setTimeout(() => this.refresh().catch(() => {}), milliseconds);
    }

    #update(list) {
        const text = JSON.stringify(list);
        if (text === this.#shown) return;
        this.#shown = text;
        this.#onRead(list);
    }
}
