/** Lists the modules of `src/control`, in the same form as modules.ts. */
import type { Module } from './node-modules.ts';

export const CONTROL_MODULES: Record<string, Module> = {
  'src/control/access': {
    pure: true,
    may: [
      '#api',
      '#control/resources',
      '#control/status',
      '#control/topology',
      '#protocol/acl',
      '#protocol/admin',
    ],
  },
  'src/control/groups': {
    pure: true,
    may: ['#api', '#control/status', '#control/topology', '#protocol/config'],
  },
  'src/control/pki': { pure: false, may: ['#base', 'node:', '@peculiar/x509', 'reflect-metadata'] },
  'src/control/resources': {
    pure: true,
    may: [
      '#api',
      '#base',
      '#control/tiering/volume.ts',
      '#control/topology',
      '#protocol/backup',
      '#protocol/config',
      '#protocol/replicator',
    ],
  },
  'src/control/safety': {
    pure: true,
    may: ['#api', '#base', '#control/topology', '#protocol/admin'],
  },
  'src/control/shards': {
    pure: false,
    may: [
      '#api',
      '#base',
      '#clients/admin',
      '#control/resources',
      '#control/status',
      '#control/topology',
      '#kube',
      '#protocol/admin',
    ],
  },
  'src/control/snapshot': {
    pure: false,
    may: [
      '#api',
      '#base',
      '#control/resources',
      '#control/status',
      '#control/tiering',
      '#control/topology',
      '#kube',
      '#protocol/auth',
      '#protocol/backup',
      '#protocol/config/budget.ts',
    ],
  },
  'src/control/status': { pure: true, may: ['#api', '#control/topology', '#protocol/admin'] },
  'src/control/capture': {
    pure: true,
    may: ['#api', '#base', '#control/status', '#control/topology', '#protocol/capture'],
  },
  'src/control/tiering': { pure: true, may: ['#api', '#control/resources', '#protocol/config'] },
  'src/control/topology': {
    pure: true,
    may: [
      '#api',
      '#base',
      '#protocol/admin/wire.ts',
      '#protocol/backup',
      '#protocol/capture',
      '#protocol/replicator',
      '#storage/following',
    ],
  },
};
