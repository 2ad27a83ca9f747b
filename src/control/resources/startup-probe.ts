/**
 * Builds the startup probe of members, which the chart also uses for the operator. An HTTP probe would fail until the
 * process is ready, and the kubelet emits a Warning Event for each failure. This probe instead runs a script that waits
 * for the process, and the kubelet starts the other probes only afterward. The script needs only Node.js, so it works
 * with the images of all Holdfast versions.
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
