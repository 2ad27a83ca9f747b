/** Lists the words that the project avoids, with the standard term for each, and the names that may contain them. */

export interface Term {
  /** Lowercase words or two-word phrases. Each also matches with a plural `s`. */
  readonly avoid: readonly string[];
  readonly use: string;
}

export const TERMS: readonly Term[] = [
  { avoid: ['porter'], use: 'I/O thread' },
  { avoid: ['courier'], use: 'backup job' },
  { avoid: ['errand'], use: 'task' },
  { avoid: ['pulse', 'pulsed', 'pulsing'], use: 'heartbeat, or heartbeat thread' },
  { avoid: ['hand over', 'handover'], use: 'switchover, or leadership transfer in Raft' },
  { avoid: ['withheld', 'withhold', 'withholding'], use: 'pending (reply), or delay' },
  { avoid: ['farewell'], use: 'shutdown grace period' },
  { avoid: ['readership'], use: 'format negotiation' },
  { avoid: ['hindrance'], use: 'blocker' },
  { avoid: ['neighbour', 'neighbouring'], use: 'peer, or adjacent' },
  { avoid: ['catalogue'], use: 'catalog' },
  { avoid: ['roster'], use: 'member list' },
  { avoid: ['taker'], use: 'visitor' },
  { avoid: ['plain cluster'], use: 'standalone mode' },
  { avoid: ['in force'], use: 'applied' },
  { avoid: ['in touch'], use: 'reachable' },
  { avoid: ['anew'], use: 'again' },
  { avoid: ['for good'], use: 'permanently' },
  { avoid: ['see to', 'sees to'], use: 'fix, or check' },
  { avoid: ['whoever', 'somebody'], use: 'the caller, a client, a member' },
  { avoid: ['a person'], use: 'an administrator, or you' },
  { avoid: ['verdict'], use: 'result, or decision' },
  { avoid: ['obstacle'], use: 'apply error, or blocker' },
  { avoid: ['shelf', 'shelves'], use: 'catalog' },
  { avoid: ['census'], use: 'statistics' },
  { avoid: ['drawer'], use: 'utility file' },
  { avoid: ['entrance'], use: 'listener' },
  { avoid: ['passage'], use: 'proxied connection' },
  { avoid: ['facet'], use: 'type API' },
  { avoid: ['wish', 'wishes', 'wished'], use: 'desired state' },
  { avoid: ['mend', 'mended'], use: 'repair, or fix' },
  { avoid: ['everybody', 'anybody'], use: 'all clients, any member' },
  { avoid: ['its kin'], use: 'related commands' },
  { avoid: ['he', 'his', 'him', 'himself'], use: 'it, its' },
];

/**
 * Exact, case-sensitive texts in which the words are allowed. `*` stands for one segment of a URI. Add a name only if a
 * release has published it or stored it, so that renaming it would break users or upgrades.
 */
export const RELEASED_NAMES: readonly string[] = [
  // The npm package of the English stemmer.
  'porter2',
  // Options, and the keys of the option table from which their names are derived.
  'pulse-port',
  'pulsePort',
  "'peer', 'pulse', 'metrics'",
  'farewell-ms',
  'farewellMs',
  'hand-over-timeout-ms',
  'handOverTimeoutMs',
  'max-withheld-reply-bytes',
  'maxWithheldReplyBytes',
  // Metrics. Dashboards and alerts name them without the prefix `holdfast_`.
  'pulse_link_up',
  'voters_in_touch',
  'withheld_replies',
  // The keys of the metrics table, from which these names are derived.
  'pulseLinkUp',
  'votersInTouch',
  'withheldReplies',
  // A field in the JSON output of `holdfast users`, and a field in the operator's log.
  'inForce',
  'log.info({ courier:',
  // The INFO field.
  'withheld_reply_bytes',
  // The admin API: a route, an error code, and the URI in the certificate of a backup job.
  '/v1/hand-over',
  'MajorityInTouch',
  'holdfast://*/courier',
  '…/courier',
  '`/courier`',
  '/courier$/',
  // The value of `status.lastFailover.cause`.
  "'HandOver'",
  '`HandOver`',
  // The link type in the hello message between members, and the name of the port.
  "link: 'pulse'",
  "'peer' | 'pulse'",
  "['link'] = 'pulse'",
  '`pulse`',
  'a pulse link, not a peer link',
  'tcp-pulse',
  // The labels of backup Jobs, including `holdfast.dev/courier-of`, and their application name.
  'holdfast.dev/courier',
  'holdfast-courier',
  // The container, volume and mount path in the pods of backup Jobs. The pod template of a Job is immutable.
  "backupJob: 'courier'",
  "name: 'errand'",
  "mount('errand'",
  "secretVolume('errand'",
  "'/errand'",
  // A folder in the data directory of local mode.
  "join(root, 'courier'",
  'DIR/<cluster>/courier/',
  // The heartbeat port in the state file of local mode.
  'ports.pulse',
  'readonly pulse: number',
  'pulse: await',
  'pulse: 4000',
];
