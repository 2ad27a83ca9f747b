/**
 * The startup probe of members, and in the chart that of the operator. The kubelet makes a Warning of each probe that
 * fails, and one over HTTP fails while the process has no port yet, or is not ready. This one waits instead, and
 * the other probes begin when it has ended. It needs nothing but Node, so it fits the images of all versions.
 */
import SCRIPT from './startup-probe.json' with { type: 'json' };

const PATIENCE_SECONDS = 60;

/** Passes when the process is ready, or at last if it has answered at all: nobody is killed for a missing quorum. */
export function startupProbe(port: number, patienceSeconds = PATIENCE_SECONDS) {
  return {
    exec: { command: ['node', '-e', SCRIPT.join(' '), String(port), String(patienceSeconds)] },
    periodSeconds: 1,
    timeoutSeconds: patienceSeconds + 30,
    failureThreshold: 3,
  };
}
