// Reads a list again and again while somebody looks at it: after each notification, and otherwise now and then,
// because the server doesn't report the end of a share.

const pauseMilliseconds = {open: 15_000, closed: 3_000, connecting: 3_000};
/** Notifications come in groups. */
const collectMilliseconds = 300;

export class Refresher {
    #notifications;
    #read;
    #onRead;
    #shown = null;
    #timer = null;
    #ending = new AbortController();

    /** `read(options)` returns the list. `onRead(list)` gets it when it has changed. */
    constructor({notifications, read, onRead}) {
        this.#notifications = notifications;
        this.#read = read;
        this.#onRead = onRead;
        notifications.addEventListener("change", () => this.#refreshIn(collectMilliseconds),
            {signal: this.#ending.signal});
    }

    /** @throws where nothing could be read yet. Otherwise the list stays, and is read again later. */
    async refresh() {
        clearTimeout(this.#timer);
        const {signal} = this.#ending;
        try {
            if (!document.hidden || this.#shown === null) this.#take(await this.#read({signal}));
        } catch (error) {
            if (signal.aborted) return;
            if (this.#shown === null) throw error;
        }
        this.#refreshIn(pauseMilliseconds[this.#notifications.state]);
    }

    stop() {
        this.#ending.abort();
        clearTimeout(this.#timer);
    }

    #refreshIn(milliseconds) {
        clearTimeout(this.#timer);
        if (this.#ending.signal.aborted) return;
        this.#timer = setTimeout(() => this.refresh().catch(() => {}), milliseconds);
    }

    #take(list) {
        const text = JSON.stringify(list);
        if (text === this.#shown) return;
        this.#shown = text;
        this.#onRead(list);
    }
}
