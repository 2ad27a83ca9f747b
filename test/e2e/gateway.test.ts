/**
 * Enables the gateway with examples/aws/values.yaml, and uses it from a pod that has only its ServiceAccount token.
 * With E2E_FULL=1, it also cuts off the API server and runs the whole walk-through, which takes 24 members.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import { driver } from './choose-driver.ts';
import { ClientPod } from './client-pod.ts';
import { acl, helm, Namespace, secret } from './cluster.ts';
import { CONTROL } from './driver.ts';
import { holdfastImage, PROJECT_FOLDER } from './images.ts';
import { install, RELEASE, SYSTEM_NAMESPACE } from './setup.ts';
import { kubectl, sleep } from './shell.ts';
import { IS_FULL } from './size.ts';

const NAMESPACE = 'e2e-gateway';
const EXAMPLES = join(PROJECT_FOLDER, 'examples', 'aws');
const PASSWORD = 'GatewayPassword0123456789';
const GATEWAY_PODS = '--selector=app.kubernetes.io/name=holdfast-gateway';
/** The permanent key of a ServiceAccount that has no RBAC permissions. */
const GUEST_KEY = { AWS_ACCESS_KEY_ID: 'GUEST', AWS_SECRET_ACCESS_KEY: 'guest-secret-'.repeat(3) };

const PRELUDE = `
import os, time, boto3, botocore, redis
config = botocore.config.Config(retries={"total_max_attempts": 1})
db, sts, cloudwatch = (boto3.client(name, endpoint_url=os.environ["AWS_ENDPOINT_URL"], config=config)
                       for name in ("memorydb", "sts", "cloudwatch"))
def error(call, **arguments):
    try:
        call(**arguments)
    except botocore.exceptions.ClientError as e:
        return "{Code}: {Message}".format(**e.response["Error"])
    except redis.RedisError as e:
        return type(e).__name__
def until(check):
    while not check():
        time.sleep(0.5)
def login(token="small"):
    connection = redis.SSLConnection(host="small-primary", ssl_ca_data=os.environ["CA"], socket_timeout=60,
                                     username="deployer", password=open("/tokens/" + token).read())
    connection.connect()
    return connection
def command(connection, *words):
    connection.send_command(*words)
    return connection.read_response()
`;

let namespace: Namespace;
/** The namespace of a caller, which a test deletes. */
let doomed: Namespace;
let pod: ClientPod;

async function python(
  body: string,
  environment: Readonly<Record<string, string>> = {},
): Promise<string[]> {
  return (await pod.script(['python3', '-'], PRELUDE + body, environment)).trim().split('\n');
}

async function caOf(cluster: string): Promise<{ CA: string }> {
  return {
    CA: await namespace.kubectl(
      'get',
      'configmap',
      `${cluster}-ca`,
      '-o',
      'jsonpath={.data.ca\\.crt}',
    ),
  };
}

beforeAll(async () => {
  namespace = await Namespace.create(NAMESPACE);
  doomed = await Namespace.create(`${NAMESPACE}-doomed`);
  await namespace.kubectl('create', 'serviceaccount', 'deployer');
  const role = `--clusterrole=${SYSTEM_NAMESPACE}-holdfast-gateway-caller`;
  await namespace.kubectl(
    'create',
    'rolebinding',
    'deployer',
    role,
    `--serviceaccount=${NAMESPACE}:deployer`,
  );
  await namespace.apply(acl('from-git', []), {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'backups' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  });
  const input = JSON.stringify(secret('guest-key', GUEST_KEY));
  await kubectl(['-n', SYSTEM_NAMESPACE, 'apply', '-f', '-'], { input });
  const callers = [
    { namespace: NAMESPACE, serviceAccount: 'deployer' },
    { namespace: NAMESPACE, serviceAccount: 'guest', keySecretName: 'guest-key' },
    { namespace: doomed.name, serviceAccount: 'deployer' },
  ];
  await install(holdfastImage(), undefined, [
    `--values=${join(EXAMPLES, 'values.yaml')}`,
    `--set-json=gateway.callers=${JSON.stringify(callers)}`,
  ]);
  pod = await ClientPod.start(namespace, {
    caConfigMap: 'holdfast-gateway.ca',
    serviceAccount: 'deployer',
    tokens: { gateway: 'holdfast.dev/gateway', small: `holdfast.dev/${NAMESPACE}/small` },
    environment: {
      AWS_ENDPOINT_URL: `https://holdfast-gateway.${SYSTEM_NAMESPACE}`,
      AWS_CA_BUNDLE: '/ca/ca.crt',
      AWS_DEFAULT_REGION: 'us-east-1',
      AWS_ROLE_ARN: 'arn:aws:iam::000000000000:role/deployer',
      AWS_WEB_IDENTITY_TOKEN_FILE: '/tokens/gateway',
      AWS_EC2_METADATA_DISABLED: 'true',
      HOME: '/tmp',
      PASSWORD,
    },
  });
  await eventually('the gateway responds', 60_000, () => python('db.describe_clusters()'));
});

afterAll(async () => {
  await driver().heal();
  if (process.env['E2E_KEEP'] !== undefined) return;
  await install(holdfastImage());
  await kubectl(['-n', SYSTEM_NAMESPACE, 'delete', 'secret', 'guest-key']);
  await Promise.all([namespace.drop(), doomed.drop()]);
});

test('a cluster from the AWS API is visible to kubectl, and uses its groups', async () => {
  await python(`
db.create_subnet_group(SubnetGroupName="zones", SubnetIds=["subnet-abc123", "subnet-def456", "zone-c"])
db.create_parameter_group(ParameterGroupName="tuning", Family="memorydb_redis7")
db.create_user(UserName="deployer", AccessString="on ~* +@all", AuthenticationMode={"Type": "iam"})
db.create_user(UserName="legacy", AccessString="on ~* +@read",
               AuthenticationMode={"Type": "password", "Passwords": [os.environ["PASSWORD"]]})
db.create_acl(ACLName="team", UserNames=["deployer", "legacy"])
db.create_cluster(ClusterName="small", NodeType="db.r6g.large", ACLName="team", SubnetGroupName="zones",
                  ParameterGroupName="tuning", SecurityGroupIds=["sg-memorydb123"])
until(lambda: db.describe_clusters()["Clusters"][0]["Status"] == "available")
db.update_parameter_group(ParameterGroupName="tuning",
                          ParameterNameValues=[{"ParameterName": "maxmemory-policy", "ParameterValue": "allkeys-lfu"}])
until(lambda: db.describe_clusters()["Clusters"][0]["ParameterGroupStatus"] == "in-sync")`);
  await namespace.settled('small');
  expect((await namespace.cluster('small')).status.availabilityMode).toBe('MultiAZ');
  expect((await namespace.get('networkpolicy', 'small')).spec?.['ingress']).toContainEqual(
    expect.objectContaining({ from: expect.arrayContaining([{ podSelector: {} }]) }),
  );
  const ca = await caOf('small');
  const [info] = await eventually('a token login', 60_000, () =>
    python('print(command(login(), "INFO", "memory"))', ca),
  );
  expect(info).toContain('maxmemory_policy:allkeys-lfu');
  const verified = { type: 'TokenLoginReady', status: 'True', reason: 'KeysApplied' };
  await namespace.waitFor('memorycluster', 'small', verified);
});

test("an upgrade succeeds after a caller's namespace is deleted, and the gateway refuses no connection", async () => {
  await kubectl(['delete', 'namespace', doomed.name, '--wait']);
  const script = `
import select, socket, sys
while not select.select([sys.stdin], [], [], 0.02)[0]:
    try:
        socket.create_connection(("holdfast-gateway.${SYSTEM_NAMESPACE}", 443), 10).close()
        print("connected", flush=True)
    except OSError as error:
        print(error, flush=True)`;
  const program = pod.start(['python3', '-c', script], {});
  await eventually('the client runs', 60_000, async () => program.lines.at(0));
  const pods = ['-n', SYSTEM_NAMESPACE, 'get', 'pods', '-o', 'name', GATEWAY_PODS];
  const before = (await kubectl(pods)).trim().split('\n');
  const chart = join(PROJECT_FOLDER, 'charts', 'holdfast');
  const values = ['--reuse-values', '--set=gateway.requestsPerSecond=21', '--wait'];
  const notes = await helm('upgrade', RELEASE, chart, '-n', SYSTEM_NAMESPACE, ...values);
  expect(notes).toContain(`the namespace ${doomed.name} is missing`);
  await kubectl(['-n', SYSTEM_NAMESPACE, 'wait', '--for=delete', '--timeout=60s', ...before]);
  const lines = await program.stop();
  console.log(`e2e: ${lines.length} new connections to the gateway`);
  expect(new Set(lines)).toEqual(new Set(['connected']));
});

test('CloudWatch returns the metrics of the members', async () => {
  const lines = await python(`
print(cloudwatch.get_metric_statistics(
    Namespace="AWS/MemoryDB", MetricName="IsPrimary", Dimensions=[{"Name": "ClusterName", "Value": "small"}],
    StartTime=int(time.time()) - 600, EndTime=int(time.time()) + 60, Period=3600, Statistics=["Maximum"],
)["Datapoints"][0]["Maximum"] == 1)`);
  expect(lines).toEqual(['True']);
});

test('a caller without permissions, an unlisted caller, and tokens for another audience are refused', async () => {
  const unlisted = await namespace.kubectl(
    'create',
    'token',
    'default',
    '--audience=holdfast.dev/gateway',
  );
  const script = `
def client(id, secret, token=None):
    return boto3.Session(id, secret, token).client("memorydb", endpoint_url=os.environ["AWS_ENDPOINT_URL"])
def assume(token):
    return sts.assume_role_with_web_identity(RoleArn="arn:aws:iam::000000000000:role/default",
                                             RoleSessionName="test", WebIdentityToken=token)["Credentials"]
print(error(client("${GUEST_KEY.AWS_ACCESS_KEY_ID}", "${GUEST_KEY.AWS_SECRET_ACCESS_KEY}").describe_clusters))
key = assume("${unlisted.trim()}")
print(error(client(key["AccessKeyId"], key["SecretAccessKey"], key["SessionToken"]).describe_clusters))
print(error(assume, token=open("/tokens/small").read()))
print(error(login, token="gateway"))
print(error(db.delete_acl, ACLName="from-git"))
print(error(db.describe_clusters, ClusterName="missing"))`;
  expect(await python(script, await caOf('small'))).toEqual([
    expect.stringMatching(/^AccessDeniedException: .*guest" cannot list/),
    expect.stringMatching(/^AccessDeniedException: .*gateway\.callers/),
    expect.stringMatching(/^InvalidIdentityToken/),
    'AuthenticationError',
    expect.stringMatching(/^InvalidACLStateFault: .*read-only/),
    expect.stringMatching(/^ClusterNotFoundFault/),
  ]);
  const gateway = `--as=system:serviceaccount:${SYSTEM_NAMESPACE}:holdfast-gateway`;
  await expect(namespace.kubectl('get', 'memoryclusters', gateway)).rejects.toThrow('Forbidden');
});

test.runIf(IS_FULL)(
  'without the API server, the gateway returns 503 and token login works',
  async () => {
    const script = `${PRELUDE}
# The DNS server may run on the control plane, so resolve the names before the outage.
import functools, socket
socket.getaddrinfo = functools.cache(socket.getaddrinfo)
print(db.describe_clusters() and login() and "ready", flush=True)
while (failure := error(db.describe_clusters, ClusterName="small")) is None:
    time.sleep(0.5)
print(failure.split(":")[0], command(login(), "SET", "offline", 1))
input()`;
    const program = pod.start(['python3', '-c', script], await caOf('small'));
    await eventually('the client runs', 60_000, async () => program.lines.at(0));
    for (const { name } of await driver().nodes()) await driver().cutLink(name, CONTROL);
    // The outage must outlast the gateway's deadline of 10 s. The program's output arrives only afterwards.
    await sleep(20_000);
    await driver().heal();
    expect(await program.stop()).toEqual(['ready', "ServiceUnavailable b'OK'"]);
    // Kubernetes has marked the pods as not ready, and the Services follow with a delay.
    const stable = 'for _ in range(10): db.describe_clusters(), login(), time.sleep(1)';
    await eventually('the Services work again', 180_000, async () =>
      python(stable, await caOf('small')),
    );
  },
);

test('deleting a user closes its connections, and the audit trail has the call but no password', async () => {
  const script = `
connection = login()
db.delete_user(UserName="deployer")
print(error(connection.read_response), error(login))`;
  expect(await python(script, await caOf('small'))).toEqual([
    'ConnectionError AuthenticationError',
  ]);
  const log = await kubectl(['-n', SYSTEM_NAMESPACE, 'logs', GATEWAY_PODS, '--tail=-1']);
  expect(log).toContain(
    `"memorydb:DeleteUser","caller":"system:serviceaccount:${NAMESPACE}:deployer"`,
  );
  expect(log).not.toContain(PASSWORD);
});

test.runIf(IS_FULL)('a final snapshot can be copied and deleted', async () => {
  const lines = await python(`
def states():
    return [snapshot["Status"] for snapshot in db.describe_snapshots()["Snapshots"]]
db.delete_cluster(ClusterName="small", FinalSnapshotName="last")
until(lambda: db.describe_clusters()["Clusters"] == [])
db.copy_snapshot(SourceSnapshotName="last", TargetSnapshotName="copy")
until(lambda: "creating" not in states())
print(*states())
db.delete_snapshot(SnapshotName="last")
until(lambda: len(states()) == 1)`);
  expect(lines).toEqual(['available available']);
  await namespace.kubectl('patch', 'hfs', 'copy', '--type=merge', '-p', '{"spec":{"verify":true}}');
  await namespace.waitFor('hfs', 'copy', { type: 'Verified', status: 'True' });
});

test.runIf(IS_FULL)(
  'the walk-through restores the data that was written at its start',
  { timeout: 1_800_000 },
  async () => {
    const script = readFileSync(join(EXAMPLES, 'walkthrough.sh'), 'utf8');
    const step = async (name: string) => {
      const words = ['-n', NAMESPACE, 'exec', pod.name, '--', 'sh', '-c', script, 'sh', name];
      const startedMs = performance.now();
      const output = await kubectl(words, { timeoutMs: 1_200_000 });
      console.log(`e2e: walk-through, ${name}: ${Math.round(performance.now() - startedMs)} ms`);
      return output;
    };
    const count = async (cluster: string, expression: string) =>
      python(
        `client = redis.RedisCluster("${cluster}", ssl=True, ssl_ca_data=os.environ["CA"], username="app", password="${PASSWORD}")
print(sum(${expression} for key in (b"order:%d" % index for index in range(200))))`,
        await caOf(cluster),
      );
    expect(await step('create')).toContain('shop\tavailable\t3\tdb.r6g.large');
    expect(await count('shop', 'client.set(key, key)')).toEqual(['200']);
    expect(await step('change')).toContain('shop\tavailable\t5\tdb.r6g.xlarge');
    const limits = 'jsonpath={.items[*].spec.containers[0].resources.limits.memory}';
    const selector = '--selector=holdfast.dev/cluster=shop,app.kubernetes.io/component=data';
    expect((await namespace.kubectl('get', 'pods', selector, '-o', limits)).split(' ')).toEqual(
      Array(15).fill('448Mi'),
    );
    expect(await step('metrics')).toMatch(
      /^DatabaseMemoryUsagePercentage\t.*^PrimaryLinkHealthStatus\t/ms,
    );
    expect(await step('restore')).toContain('shop-restored\tavailable\t3');
    expect(await count('shop-restored', 'client.get(key) == key')).toEqual(['200']);
    await step('delete');
  },
);
