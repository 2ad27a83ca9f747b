/**
 * Stops a member of a local cluster when its parent process exits. It is loaded into every member with `node --import`.
 * However the parent exits, the member's stdin closes and the member sends itself SIGTERM. Otherwise a `kill -9` of the
 * supervisor would leave members that hold ports and disks.
 */
process.stdin.on('close', () => process.kill(process.pid, 'SIGTERM'));
process.stdin.on('error', () => process.kill(process.pid, 'SIGTERM'));
process.stdin.resume();
// The pipe must not keep a member alive that has closed everything else.
if ('unref' in process.stdin && typeof process.stdin.unref === 'function') process.stdin.unref();
