/** E2E_FULL=1: more shards, more replicas and more faults than every run has time for. */
export const IS_FULL = process.env['E2E_FULL'] === '1';
