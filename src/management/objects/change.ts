/**
 * Reviews and applies a change to a custom resource. An update patches only the edited fields, and only if the spec
 * still has the version that the caller edited.
 */
import { ApiError, isConflict, isForbidden } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import { ManagementError } from '#management/errors.ts';
import { createNew, nameTaken } from '#management/kube.ts';
import { describeApiFailure } from '#management/model/api-failure.ts';
import type { Change, InputError, Review } from '#management/model/objects/change.ts';
import { redactText } from '#management/model/objects/redaction.ts';
import { compactSpec, patchBetween, type Spec } from '#management/model/objects/spec.ts';
import { rejectionError } from '#management/model/objects/validation.ts';
import { objectsIn, type Platform } from '#management/platform.ts';
import { dryRunPassword, storePassword } from './password.ts';
import { type Plan, planChange } from './plan.ts';
import { redactedYaml } from './read.ts';

/** A status update between the read and the patch causes a conflict, so the patch is retried. */
const MAX_ATTEMPTS = 8;

/** Writes nothing. A caller without write access still gets a preview, which is validated only offline. */
export async function reviewChange(platform: Platform, change: Change): Promise<Review> {
  if (change.name === '') return { errors: [{ field: 'metadata.name', message: 'is required' }] };
  try {
    const plan = await planChange(platform, change);
    const { object, stored, errors, notes, risks } = plan;
    if (errors.length > 0) return { errors };
    const denial = await denialOf(platform, change, plan);
    const before = stored === undefined ? '' : redactedYaml(change.kind, stored);
    return { before, after: redactedYaml(change.kind, object), notes, risks, denial };
  } catch (error) {
    const inputError = asInputError(error);
    if (inputError === null) throw error;
    return { errors: [inputError] };
  }
}

/** @param confirm is called before a change with risks is written, and throws to prevent it. */
export async function applyChange(
  platform: Platform,
  change: Change,
  confirm: () => void,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const plan = await planChange(platform, change);
    if (plan.errors.length > 0) {
      const lines = plan.errors.map(({ field, message }) => `${field}: ${message}`);
      throw new ManagementError('invalid-spec', lines.join('; '));
    }
    if (plan.risks.length > 0) confirm();
    try {
      return await write(platform, change, plan);
    } catch (error) {
      if (!isConflict(error) || attempt === MAX_ATTEMPTS) throw error;
    }
  }
}

async function write(platform: Platform, change: Change, plan: Plan): Promise<void> {
  const { kind, namespace, name } = change;
  const { object, stored, password } = plan;
  if (stored !== undefined) {
    const metadata = { resourceVersion: stored.metadata.resourceVersion };
    await platform.store.merge(kind, namespace, name, {
      metadata,
      spec: specPatch(change, stored, plan),
    });
    return;
  }
  if (password !== undefined) await dryRunCreation(platform, plan);
  const created = await createNew(objectsIn(platform, namespace), object);
  if (password !== undefined) await storePassword(platform, created, password);
}

/** Performs the dry run, and throws if it rejects the object. */
async function denialOf(platform: Platform, change: Change, plan: Plan): Promise<string | null> {
  try {
    if (plan.stored === undefined) await dryRunCreation(platform, plan);
    else {
      const spec = specPatch(change, plan.stored, plan);
      if (Object.keys(spec).length === 0) return 'You have not changed anything.';
      await platform.dryRunMerge(change.kind, change.namespace, change.name, { spec });
    }
    return null;
  } catch (error) {
    if (!(error instanceof ApiError && isForbidden(error))) throw error;
    return `The dry run was denied, so only the schema was checked: ${redactText(describeApiFailure(error))}`;
  }
}

async function dryRunCreation(platform: Platform, { object, password }: Plan): Promise<void> {
  try {
    await platform.dryRunCreate(object);
  } catch (error) {
    throw isConflict(error) ? nameTaken(object.kind, object.metadata.name) : error;
  }
  if (password !== undefined) await dryRunPassword(platform, object);
}

function specPatch({ kind }: Change, stored: KubeObject, { object }: Plan): Spec {
  return patchBetween(compactSpec(kind, stored['spec']), object.spec);
}

function asInputError(error: unknown): InputError | null {
  if (error instanceof ApiError) {
    return [400, 422].includes(error.status) ? rejectionError(error.message) : null;
  }
  if (!(error instanceof ManagementError)) return null;
  const { code, message } = error;
  if (code === 'already-exists') return { field: 'metadata.name', message };
  if (code === 'acl-required')
    return { field: 'spec.aclName', message: `${message}: choose an ACL` };
  return code === 'invalid-spec' ? rejectionError(message) : null;
}
