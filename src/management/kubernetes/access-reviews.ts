/** Asks the API server which actions the caller may take. */
import type { KubeClient } from '#kube/client.ts';
import { fieldAt } from '#kube/object.ts';
import { SharedReads } from '#management/live/shared-reads.ts';
import {
  type Denials,
  describeMissing,
  type NamedObject,
  type Permission,
  requiredPermissions,
} from '#management/model/permissions.ts';

const API_VERSION = 'authorization.k8s.io/v1';
const REVIEW_INTERVAL_MS = 20_000;

export class AccessReviews {
  readonly #client: KubeClient;
  readonly #results = new SharedReads<boolean>();

  constructor(client: KubeClient) {
    this.#client = client;
  }

  async denials(namespace: string, object?: NamedObject): Promise<Denials> {
    const required = requiredPermissions(namespace, object);
    const allowed = await Promise.all(required.map(([, permission]) => this.#allows(permission)));
    const missing = required.filter((_, at) => !allowed[at]);
    return Object.fromEntries(missing.map(([action, one]) => [action, describeMissing(one)]));
  }

  /** The result for all objects of a kind is shared, so most callers need no review for each object. */
  async #allows(permission: Permission): Promise<boolean> {
    const { name, ...forAll } = permission;
    return (await this.#review(forAll)) || (name !== undefined && (await this.#review(permission)));
  }

  #review(resourceAttributes: Permission): Promise<boolean> {
    return this.#results.get(JSON.stringify(resourceAttributes), REVIEW_INTERVAL_MS, async () => {
      const review = await this.#client.request({
        method: 'POST',
        path: `/apis/${API_VERSION}/selfsubjectaccessreviews`,
        body: {
          apiVersion: API_VERSION,
          kind: 'SelfSubjectAccessReview',
          spec: { resourceAttributes },
        },
      });
      return fieldAt(review, 'status', 'allowed') === true;
    });
  }
}
