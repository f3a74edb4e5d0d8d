/** Timers with names, of which each runs at most once at a time. */
export class Timers {
    #clock;
    /** @type {Map<string, {time: number, cancel: () => void}>} */
    #running = new Map();
    #isClosed = false;

    /** @param {Editing.Clock} clock */
    constructor(clock) {
        this.#clock = clock;
    }

    has(name) {
        return this.#running.has(name);
    }

    /** Starts a timer, unless the one with this name ends sooner. */
    start(name, milliseconds, task) {
        const time = this.#clock.now() + milliseconds;
        if (this.#isClosed || (this.#running.get(name)?.time ?? Infinity) <= time) return;
        this.cancel(name);
        const cancel = this.#clock.after(milliseconds, () => {
            this.#running.delete(name);
            task();
        });
        this.#running.set(name, {time, cancel});
    }

    cancel(name) {
        this.#running.get(name)?.cancel();
        this.#running.delete(name);
    }

    close() {
        this.#isClosed = true;
        for (const name of this.#running.keys()) this.cancel(name);
    }
}
