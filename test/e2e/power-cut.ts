/** Powers off a node until Kubernetes marks it unreachable, then starts it again. */
import { driver } from './choose-driver.ts';
import { kubectl } from './shell.ts';

/** Runs `meanwhile` as soon as the node is off, and resolves when the node has been started again. */
export async function withoutPower<T>(node: string, meanwhile: () => Promise<T>): Promise<T> {
  await driver().stopNode(node);
  try {
    const result = await meanwhile();
    await kubectl(['wait', `node/${node}`, '--for=condition=Ready=Unknown', '--timeout=120s']);
    return result;
  } finally {
    await driver().startNode(node);
  }
}

export function cutPower(node: string): Promise<void> {
  return withoutPower(node, () => Promise.resolve());
}
