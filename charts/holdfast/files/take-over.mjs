// Applies the CRD files in this script's folder and marks them as owned by this release. Helm refuses to change CRDs
// that another release left behind or that were created manually. The script needs only Node.
import { readdirSync, readFileSync } from 'node:fs';

const server = `https://kubernetes.default.svc.${process.env.CLUSTER_DOMAIN}`;
const crds = `${server}/apis/apiextensions.k8s.io/v1/customresourcedefinitions`;
const token = readFileSync('/var/run/secrets/kubernetes.io/serviceaccount/token', 'utf8');

for (const file of readdirSync(import.meta.dirname).filter((name) => name.endsWith('.yaml'))) {
  const name = file.slice(0, -'.yaml'.length);
  const response = await fetch(`${crds}/${name}?fieldManager=helm&force=true`, {
    method: 'PATCH',
    headers: {
      authorization: `Bearer ${token}`,
      'content-type': 'application/apply-patch+yaml',
    },
    body: readFileSync(`${import.meta.dirname}/${file}`),
  });
  if (!response.ok) throw new Error(`${name}: ${response.status} ${await response.text()}`);
  console.log(`${name} belongs to this release`);
}
