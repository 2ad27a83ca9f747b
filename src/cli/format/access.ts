/** Formats the users of a cluster as a table. */
import type { Access } from '#management/model/access.ts';
import { columns, type Styles } from './styles.ts';

export function accessLines(cluster: string, access: Access, styles: Styles): string[] {
  const { acl, users, inForce, notes } = access;
  const head = inForce ? styles.good('is applied') : styles.bad('is not fully applied');
  const rows = users.map(({ name, may, passwords, ready, message }) => [
    name,
    ready ? 'ready' : may === 'off' && name === 'default' ? 'off' : 'not ready',
    passwords,
    ready ? may : message,
  ]);
  const table =
    rows.length === 0 ? [] : columns([['USER', 'STATE', 'PASSWORDS', 'ACCESS'], ...rows]);
  return [`${styles.strong(cluster)} ACL ${acl} ${head}`, ...table, ...notes];
}
