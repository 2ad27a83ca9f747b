/** How often what was not answered is said again. */
export const SAID_AGAIN_MS = 200;
