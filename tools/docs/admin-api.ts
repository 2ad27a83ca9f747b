/**
 * Renders the page on the members' admin API. The routes, their body types and their callers come from the route table.
 * The descriptions are in this file, so that members do not load them.
 */
import { ROUTES } from '#node/admin/routes.ts';
import { code, page, table, title } from './markdown.ts';

/** Markdown, by method and path. */
const DESCRIPTIONS: Readonly<Record<string, string>> = {
  'GET /v1/status':
    'Returns the identity, role, Raft state, slots, memory and disk state of the member.',
  'GET /v1/digest':
    'Returns a `digest` of the keyspace and the log `index` that it belongs to, for comparing members. The member [hashes in steps](storage-engine.md#digest), and returns `Busy` under heavy writes.',
  'POST /v1/bootstrap':
    'Forms a new shard from a bootstrap record, which lists its voters and slots. The member must be one of the voters.',
  'POST /v1/join':
    'Makes an unformed member join the existing shard of a bootstrap record. The member must not be one of the initial voters.',
  'POST /v1/membership':
    'Adds a learner, promotes a learner or removes a member. Responds when the change is committed.',
  'POST /v1/set-aside':
    'Makes a removed or damaged member, or one that lost log entries, archive its data and restart empty with a new member ID.',
  'POST /v1/recover':
    'Forces a shard that has permanently lost its majority to continue with this member. Responds when the member is the leader.',
  'PUT /v1/moves':
    'Sets the slots that the primary migrates to each target shard, and whether that is a scale-in. The request does not survive a failover, so the operator repeats it.',
  'GET /v1/slot-sizes':
    'Returns the memory that the keys of each slot use, including search indexes. Responds with 202 and the progress until the measurement is complete. A new number in the query parameter `survey` starts a new measurement.',
  'POST /v1/retire':
    'Retires a shard that has no slots. It stops accepting slots, and the other shards learn that it is gone.',
  'PUT /v1/peers': 'Gives the member the current addresses of the members of the cluster.',
  'PUT /v1/settings':
    'Replaces the users and parameters of the shard if `revision` is higher than the applied one.',
  'POST /v1/hand-over':
    'Starts a switchover from the primary to `target`, or by default to the most up-to-date voter.',
  'POST /v1/checkpoint':
    'Requests a snapshot and returns a log `index`. A snapshot file that covers this index contains every write acknowledged before the request.',
  'GET /v1/snapshots':
    'Lists the complete snapshot files of the member, with the index, term and size of each. `running` describes the file that the member is creating. If no file covers the index in the query parameter `awaited`, the member [yields less](snapshots-and-backups.md#pace-of-the-scan) to clients for one second.',
  'GET /v1/snapshots/<index>':
    'Returns a chunk of a snapshot file as binary data. The query parameters are `offset` and `bytes` (at most 4 MiB). For a running snapshot, the request waits up to a second for the bytes, and then fails with 503 `SnapshotPending`. Only a published file returns a short last chunk.',
  'GET /v1/log':
    'Returns a page of the [change feed](change-feed.md) as binary data. The query parameters are `after` (an index, or `last`) and `bytes` (at most 4 MiB).',
  'GET /v1/following':
    'Returns the committed state of a [following shard](following-shard.md) from its primary.',
  'GET /v1/following/digest':
    'Returns the `digest` of the keys of a following shard, or null while it is computed.',
  'POST /v1/following/units':
    'Applies a unit of replicated changes, which may be as large as `maxUnitBytes` of the state. Responds when it is committed.',
  'POST /v1/following/stop':
    'Logs why following has stopped. The shard stays read-only and refuses further units.',
  'POST /v1/following/demote':
    'Makes the shard read-only, and begins an epoch with the given positions.',
  'POST /v1/following/promote':
    'Makes the shard writable and ends the epoch, even if the epoch has not begun.',
  'PUT /v1/seed':
    'Stores the next chunk of the initial snapshot for a restore, at the query parameter `offset`. Offset 0 restarts the upload.',
  'POST /v1/seed':
    'Completes the upload of the initial snapshot. Responds with 202 and the progress until the snapshot is verified and durable.',
};

const BODIES = { none: 'none', json: 'JSON', octets: 'binary' };

const INTRODUCTION = `Every member serves an HTTPS API on port 9443 (option \`admin-port\`). The operator uses it to form and change shards, and backup
jobs use it to download and upload snapshots. It is an internal interface: manage clusters through the
[custom resources](../reference/resources.md). The request and response types are in \`src/protocol/admin/wire.ts\`, and the client is in
\`src/clients/admin\`.`;

const AUTHORIZATION = `The API requires TLS 1.3 and a client certificate signed by the CA that the members use among themselves. A URI in the certificate's
subject alternative names identifies the caller. A member that runs without \`peer-tls-dir\`, which is only for tests, serves plain HTTP
and accepts every caller.`;

const CALLERS = [
  ['operator', '`holdfast://<clusterId>/operator`', 'All routes'],
  ['backup job', '`holdfast://<clusterId>/courier`', 'The routes that list it below'],
  ['replicator', '`holdfast://<clusterId>/replicator`', 'The routes that list it below'],
];

const ERRORS = [
  ['400', 'The body or query is invalid (`BadRequest`).'],
  ['403', 'The certificate does not authorize the route (`WrongIdentity`).'],
  ['404', 'The path is unknown (`NotFound`), or the snapshot file is gone (`SnapshotGone`).'],
  ['405', 'The path does not accept the method (`MethodNotAllowed`).'],
  [
    '409',
    'The request conflicts with the state of the member. Examples are `NotPrimary`, and `StaleTerm` or `StaleConfig` for a change that was planned from an outdated state.',
  ],
  ['413', 'The body is larger than 4 MiB (`TooLarge`).'],
  ['500', 'The member failed unexpectedly (`Internal`).'],
  [
    '503',
    'The caller can retry later. After `OutcomeUnknown` or `Timeout`, the change may still take effect.',
  ],
];

/** Throws unless the routes and the descriptions correspond exactly. */
export function renderAdminApi(routes = ROUTES): string {
  const all = Object.entries(routes).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, route]) => ({ name: `${method} ${path}`, route })),
  );
  const names = new Set(all.map(({ name }) => name));
  const unmatched = [...names.symmetricDifference(new Set(Object.keys(DESCRIPTIONS)))];
  if (unmatched.length > 0) {
    throw new Error(`add or remove the description of ${unmatched.join(', ')}`);
  }
  const rows = all.map(({ name, route }) => [
    code(name),
    `operator${route.allowsBackupJob === true ? ', backup job' : ''}${route.allowsReplicator === true ? ', replicator' : ''}`,
    BODIES[route.body],
    DESCRIPTIONS[name],
  ]);
  return page([
    title('Admin API', 'src/node/admin/routes.ts and tools/docs/admin-api.ts'),
    INTRODUCTION,
    '## Authorization',
    AUTHORIZATION,
    table(['Caller', 'URI', 'Access'], CALLERS),
    '## Routes',
    'A successful response has status 200 and a JSON body, unless the description states otherwise.',
    table(['Route', 'Callers', 'Request body', 'Description'], rows),
    '## Errors',
    'An error response is a JSON object with a stable code in `error` and an explanation in `message`. Some errors have more fields.',
    table(['Status', 'Meaning'], ERRORS),
  ]);
}
