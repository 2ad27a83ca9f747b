/**
 * Builds the startup probe of members, which the chart also uses for the operator. The kubelet emits a Warning for each
 * failed probe, and an HTTP probe fails until the process listens and is ready. This probe waits instead, and the other
 * probes start after it. It needs only Node.js, so it works with the images of all versions.
 */
import SCRIPT from './startup-probe.json' with { type: 'json' };

const WAIT_SECONDS = 60;

/**
 * Passes when the process is ready, or at the timeout if it has responded at all, so that a missing quorum kills no
 * member.
 */
export function startupProbe(port: number, waitSeconds = WAIT_SECONDS) {
  return {
    exec: { command: ['node', '-e', SCRIPT.join(' '), String(port), String(waitSeconds)] },
    periodSeconds: 1,
    timeoutSeconds: waitSeconds + 30,
    failureThreshold: 3,
  };
}
