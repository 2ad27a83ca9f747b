/** Lists the rule tests of the alerts about the log archive. */
import type { Scenario } from './scenario.ts';

export const ARCHIVE_SCENARIOS: readonly Scenario[] = [
  {
    what: 'ArchiveLags: fires until the archiver catches up, and is not reported as down',
    series: {
      'archive_lag_seconds {}': '5+60x15 5x10',
      'operator_memorycluster_archive_healthy {}': '0x15 1x10',
    },
    fires: { '8m': [], '14m': ['HoldfastArchiveLags'], '17m': [] },
  },
  {
    what: 'ArchiveLags: does not fire for a short outage of the store',
    series: { 'archive_lag_seconds {}': '5+60x7 5x10' },
    fires: { '7m': [], '12m': [] },
  },
  {
    what: 'ArchiveGap: fires until a base backup completes',
    series: { 'archive_window_open {}': '0x35 1x10' },
    fires: { '29m': [], '32m': ['HoldfastArchiveGap'], '37m': [] },
  },
  {
    what: 'ArchiveGap: does not fire for a gap that has ended',
    series: { 'archive_window_open {}': '0x5 1x35', 'archive_gaps {}': '1x40' },
    fires: { '35m': [] },
  },
  {
    what: 'ArchiverDown: fires for a pod that stays down, but not for a restart',
    series: { 'up {"container":"archiver"}': '0x3 1x3 0x15 1x5' },
    fires: { '11m': [], '20m': ['HoldfastArchiverDown'], '26m': [] },
  },
  {
    what: 'ArchiverDown: fires if there is no pod',
    series: { 'operator_memorycluster_archive_healthy {}': '0x15 stale' },
    fires: { '12m': ['HoldfastArchiverDown'], '17m': [] },
  },
];
