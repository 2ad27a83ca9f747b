/** A test fixture for subcommands: a fake API server, a kubeconfig for it, and a healthy cluster. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { vi } from 'vitest';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { CONTAINERS } from '#api/names.ts';
import { invariant } from '#base/invariant.ts';
import { readCommandLine } from '#cli/command-line.ts';
import type { CommandForm, ParsedFlags } from '#cli/subcommand.ts';
import type { KubeObject } from '#kube/object.ts';
import { FakeApiServer, type SeenRequest } from '#kube/testing/fake-api-server.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  type ClusterInput,
  NOW,
  serving,
} from '#operator/controllers/memorycluster/testing/observations.ts';

export const CLUSTERS = '/apis/holdfast.dev/v1alpha1/namespaces/app/memoryclusters';
export const PODS = '/api/v1/namespaces/app/pods';
export const EVENTS = '/apis/events.k8s.io/v1/namespaces/app/events';

export interface CommandOutput {
  readonly stdout: string;
  readonly stderr: string;
  readonly exitCode: number;
}

export class Kubernetes {
  readonly server = new FakeApiServer();
  readonly folder = mkdtempSync(join(tmpdir(), 'holdfast-kube-'));
  readonly kubeconfig = join(this.folder, 'config');
  /** The Prometheus metrics of each member, by pod name. */
  readonly metrics = new Map<string, string>();
  /** The log of each pod. */
  readonly logs = new Map<string, string>();
  /** Overrides the response to a request. Returns null to use the normal response. */
  refuse: (request: SeenRequest) => { readonly status: number; readonly body: object } | null =
    () => null;

  async start(): Promise<void> {
    await this.server.start();
    writeFileSync(this.kubeconfig, this.server.config().exportConfig());
    this.server.fault = (request, response) => this.#answer(request, response);
  }

  async stop(): Promise<void> {
    await this.server.stop();
    rmSync(this.folder, { recursive: true, force: true });
  }

  #answer(request: SeenRequest, response: ServerResponse): 'handled' | null {
    const refused = this.refuse(request);
    if (refused !== null) {
      response.writeHead(refused.status, { 'content-type': 'application/json' });
      response.end(JSON.stringify(refused.body));
      return 'handled';
    }
    const [, pod = '', what] =
      /\/pods\/([^/]+?)(:9121\/proxy\/metrics|\/log)$/.exec(request.path) ?? [];
    if (pod === '') return null;
    // The API server requires the container name if a pod has a sidecar.
    const container = pod.includes('-history-') ? CONTAINERS.backupJob : CONTAINERS.member;
    if (what === '/log' && request.query.get('container') !== container) {
      response.writeHead(400, { 'content-type': 'text/plain' });
      response.end(`a container name must be specified for pod ${pod}`);
      return 'handled';
    }
    const text = what === '/log' ? (this.logs.get(pod) ?? '') : this.metrics.get(pod);
    response.writeHead(text === undefined ? 503 : 200, { 'content-type': 'text/plain' });
    response.end(text ?? 'no endpoints available');
    return 'handled';
  }

  /** Stores a healthy cluster `shop` and its pods. `change` can modify its status. */
  putCluster(
    input: ClusterInput = {},
    change: (status: MemoryClusterStatus) => MemoryClusterStatus = (status) => status,
  ): KubeObject {
    const observed = serving(input);
    const status = change(plan(observed, NOW).status);
    const stored = this.server.put(CLUSTERS, { ...observed.object, status });
    for (const { members } of status.shards) for (const { name } of members) this.putPod(name);
    return stored;
  }

  putPod(
    member: string,
    status: object = { conditions: [{ type: 'Ready', status: 'True' }] },
    spec: object = {},
  ) {
    const labels = {
      'app.kubernetes.io/component': member.includes('-l') ? 'log' : 'data',
      'holdfast.dev/cluster': 'shop',
      'holdfast.dev/member': member,
    };
    const metadata = { name: `${member}-0`, namespace: 'app', labels };
    return this.server.put(PODS, { apiVersion: 'v1', kind: 'Pod', metadata, spec, status });
  }

  /** Like {@link run}, for a command line without quotes. */
  runLine(text: string): Promise<CommandOutput> {
    const line = readCommandLine(text.replace('kubectl holdfast ', '').trim().split(' '));
    invariant('options' in line, 'the line runs a subcommand');
    return this.run(line.wants, line.operands, line.options);
  }

  /** Runs a subcommand in this process and captures its output and exit code. */
  async run(
    subcommand: CommandForm,
    operands: readonly string[],
    options: ParsedFlags = {},
  ): Promise<CommandOutput> {
    const stdout: string[] = [];
    const stderr: string[] = [];
    const into = (texts: string[]) => (text: string | Uint8Array) => texts.push(String(text)) > 0;
    const spies = [
      vi.spyOn(process.stdout, 'write').mockImplementation(into(stdout)),
      vi.spyOn(process.stderr, 'write').mockImplementation(into(stderr)),
    ];
    const before = process.exitCode;
    process.exitCode = 0;
    try {
      await subcommand.run({ kubeconfig: this.kubeconfig, namespace: 'app', ...options }, operands);
      return {
        stdout: stdout.join(''),
        stderr: stderr.join(''),
        exitCode: process.exitCode,
      };
    } finally {
      process.exitCode = before;
      for (const spy of spies) spy.mockRestore();
    }
  }
}

/** Returns the status with one condition replaced or added. */
export function withCondition(
  status: MemoryClusterStatus,
  type: string,
  holds: 'True' | 'False',
  reason: string,
  message: string,
): MemoryClusterStatus {
  const before = status.conditions.find((condition) => condition.type === type);
  const condition = { type, status: holds, reason, message, lastTransitionTime: NOW };
  invariant(before !== undefined || holds === 'True', `the status has no ${type} condition`);
  return {
    ...status,
    conditions: [...status.conditions.filter((one) => one !== before), condition],
  };
}
