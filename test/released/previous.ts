/** Names the commit of the newest release, 0.3.0, which the upgrade and mixed-version tests build. */
export const PREVIOUS_RELEASE = '18a279c4';
