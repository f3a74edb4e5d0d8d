// Explains a video that the browser can't decode.

import {button} from "../core/dom.js";
import {noPreview} from "./pdf.js";

export const unplayableVideo = "This browser can’t play this video’s format";

/**
 * Replaces a player with a notice if it has no image. A browser that lacks only the video codec reports no error, and
 * plays the sound. A sound recording in a video container looks the same, so that stays possible.
 */
export function requireVideoTrack(player, download) {
    const check = () => {
        if (player.videoWidth > 0) return;
        const notice = noPreview(unplayableVideo, download);
        notice.append(button("Play sound only", () => {
            notice.replaceWith(player);
            player.focus();
            player.play().catch(() => {});
        }, {kind: "link"}));
        player.pause();
        player.replaceWith(notice);
    };
    if (player.readyState >= player.HAVE_METADATA) check();
    else player.addEventListener("loadedmetadata", check, {once: true});
}
