/** True if E2E_FULL=1, which selects the longer e2e run with more shards, replicas and faults. */
export const IS_FULL = process.env['E2E_FULL'] === '1';
