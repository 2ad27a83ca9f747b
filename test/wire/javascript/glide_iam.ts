/** Logs in with GLIDE's IAM mode, writes a key and prints the user name: `node glide_iam.ts PORT CA_FILE`. */
import { readFileSync } from 'node:fs';
import { GlideClient, ServiceType } from '@valkey/valkey-glide';

const [port, caFile] = process.argv.slice(2);
const client = await GlideClient.createClient({
  addresses: [{ host: '127.0.0.1', port: Number(port) }],
  useTLS: true,
  credentials: {
    username: 'checkout',
    iamConfig: { clusterName: 'shop', service: ServiceType.MemoryDB, region: 'us-east-1' },
  },
  requestTimeout: 20_000,
  advancedConfiguration: {
    connectionTimeout: 20_000,
    tlsAdvancedConfiguration: { rootCertificates: readFileSync(caFile) },
  },
});
await client.set('glide', 'written');
console.log(await client.customCommand(['ACL', 'WHOAMI']));
client.close();
