/** Observes the archivers of all clusters, and the claims that they write to. */
import type { MemoryCluster } from '#api/kinds.ts';
import { METRICS_PORT } from '#api/names.ts';
import { archiveSettings } from '#api/point-in-time.ts';
import type { ArchiverStatus } from '#protocol/backup/archiver.ts';
import { listAt, splitKey } from '#kube/object.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { CompanionObserver } from '#operator/controllers/memorycluster/companions/observer.ts';
import type { ObservedArchiver } from '#operator/controllers/memorycluster/observed.ts';
import { REFERENCED_SECRET_MS, secretText } from '#operator/controllers/secrets.ts';
import { ENCRYPTION_KEY } from '#control/resources/encryption-key.ts';
import { requestStatus } from './status-request.ts';

export class ArchiverObserver {
  readonly #env: ControllerEnv;
  readonly #observer: CompanionObserver<ArchiverStatus>;

  constructor(env: ControllerEnv, port = METRICS_PORT, nowMs = (): number => performance.now()) {
    const request = (host: string): Promise<ArchiverStatus> => requestStatus(host, port);
    this.#env = env;
    this.#observer = new CompanionObserver(env, 'archiver', request, nowMs);
  }

  /**
   * Returns null if archiving is off.
   * @param isDeployed true if the operator has created the archiver's objects
   */
  async observe(
    key: string,
    { spec, status }: MemoryCluster,
    isDeployed: boolean,
  ): Promise<ObservedArchiver | null> {
    if (archiveSettings(spec) === null) {
      this.forget(key);
      return null;
    }
    return {
      ...(await this.#observer.observe(key, status?.clusterId, isDeployed)),
      claimProblem: await this.#claimProblem(key, spec.backups.volumeClaim?.name),
      ...((await this.#lacksKeyFile(key, spec.backups.encryption.secretName)) && {
        lacksKeyFile: true,
      }),
    };
  }

  forget(key: string): void {
    this.#observer.forget(key);
  }

  /** The archiver cannot notice this, because the kubelet keeps the files of a deleted Secret. */
  async #lacksKeyFile(key: string, name: string): Promise<boolean> {
    if (name === '') return false;
    const secret = await this.#env.secrets.read(
      splitKey(key).namespace,
      name,
      REFERENCED_SECRET_MS,
    );
    return secretText(secret, ENCRYPTION_KEY) === '';
  }

  async #claimProblem(key: string, name: string | undefined): Promise<string> {
    if (name === undefined) return '';
    const claim = await this.#observer.read(key, 'PersistentVolumeClaim', name);
    if (claim === null) return `claim ${name} does not exist`;
    const modes = listAt(claim, 'spec', 'accessModes').map(String);
    return modes.includes('ReadWriteMany') ? '' : `claim ${name} is ${modes.join(' and ')}`;
  }
}
