// Imitates `kubectl port-forward` inside a pod. For each argument PORT=HOST:PORT, it listens on the first port and
// forwards connections to HOST:PORT. Exits when stdin ends.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';

for (const rule of process.argv.slice(2)) {
  const [, near, host, far] = /^(\d+)=(.+):(\d+)$/.exec(rule);
  const server = createServer((client) => {
    const member = connect(Number(far), host);
    pipeline(client, member, client, () => undefined);
  });
  await once(server.listen(Number(near)), 'listening');
}
console.log('forwarding');
process.stdin.once('data', () => process.exit());
