/** Names the commit of the newest release, 0.2.0, which the upgrade and mixed-version tests build. */
export const PREVIOUS_RELEASE = 'bd40529';
