// Horizontal swipes on touch screens.

const minDistancePixels = 50;
/** The height of a player's controls, where dragging seeks. */
const controlsPixels = 72;

/** Calls back with 1 for a swipe to the left, and -1 for one to the right. The area's content follows the finger. */
export function onSwipe(area, callback) {
    let start = null;
    const shift = pixels => area.style.setProperty("--swipe", `${pixels}px`);
    /** The horizontal distance, or 0 if the finger has moved mostly up or down. */
    const distance = ({changedTouches: [touch]}) => {
        const pixels = start ? touch.clientX - start.clientX : 0;
        return start && Math.abs(pixels) > 2 * Math.abs(touch.clientY - start.clientY) ? pixels : 0;
    };
    area.addEventListener("touchstart", ({touches, target}) => {
        const {clientX, clientY} = touches[0];
        const isSeeking = target.matches("video, audio") && clientY > target.getBoundingClientRect().bottom - controlsPixels;
        const isPanning = (visualViewport?.scale ?? 1) > 1.01
            || target.closest(".zoomed, .text-view:has(table), .sheet-bar, .markdown :is(pre, table)") !== null;
        start = touches.length > 1 || isSeeking || isPanning ? null : {clientX, clientY};
        shift(0);
    }, {passive: true});
    area.addEventListener("touchmove", event => shift(distance(event)), {passive: true});
    for (const type of ["touchend", "touchcancel"]) {
        area.addEventListener(type, event => {
            const pixels = distance(event);
            start = null;
            shift(0);
            if (type === "touchend" && Math.abs(pixels) >= minDistancePixels) callback(-Math.sign(pixels));
        });
    }
}
