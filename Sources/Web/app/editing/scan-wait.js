// With virus scanning, a save may be unreadable until it is scanned. That usually takes a second, and is no failure.

/** A file that awaits its scan is read this often, and this many times before the user is notified. */
const [retryMilliseconds, maxQuietRetries] = [1_000, 10];
const slowRetryMilliseconds = 15_000;

/** Counts the reads in a row that were refused for want of a scan. */
export class ScanWait {
    count = 0;
    #message = "";

    /** Counts a refused read. Any other error is thrown again. */
    note(error) {
        if (error.kind !== "not-scanned") throw error;
        [this.count, this.#message] = [this.count + 1, error.message];
    }

    /** The time until the next read, or null if none was refused. */
    get delay() {
        return this.count === 0 ? null : this.problem ? slowRetryMilliseconds : retryMilliseconds;
    }

    /** @returns {{state: Editing.State, message: string} | null} */
    get problem() {
        return this.count > maxQuietRetries ? {state: "unscanned", message: this.#message} : null;
    }
}

/**
 * Reads a file, and waits for its scan unless that takes long.
 *
 * @param {{server: Editing.Server, clock: Editing.Clock}} environment
 */
export async function readScanned({server, clock}) {
    const wait = new ScanWait();
    while (true) {
        try {
            return await server.read();
        } catch (error) {
            wait.note(error);
            if (wait.problem) throw error;
        }
        await new Promise(resolve => clock.after(retryMilliseconds, () => resolve(undefined)));
    }
}
