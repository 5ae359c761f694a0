// Lists of Kubernetes-like objects, and what runs with TLS. main.ts alternates between the two servers.

import type { ProcessCluster } from '../test/processes/harness.ts'
import { GrpcClient } from '../test/support/grpc-client.ts'
import { bytes } from '../test/support/keys.ts'
import { Generator, targetOf } from './generator.ts'
import type { ListsPlan } from './load/lists.ts'
import { fillObjects, objectPrefix } from './objects.ts'
import { type Measurement, measureRandomLoad, onlyNode } from './parts.ts'
import type { Sample } from './rounds.ts'

/** For reads and puts, 256 bytes each. */
export const secureKeyCount = 100_000
const listsPerSample = 2
const unimplemented = 12

export async function prepareLists(cluster: ProcessCluster, objects: number): Promise<void> {
  await fillObjects(onlyNode(cluster).endpoint, objects)
}

export function listMeasurements(objects: number): readonly Measurement[] {
  const name = `list of ${objects.toLocaleString('en')} objects`
  const shown = { metric: 'objectsPerSecond', ratio: 1 }
  return [
    {
      name: `${name} by pages of 500`,
      shown,
      measure: (cluster) => measureLists(cluster, objects, 'pages'),
    },
    {
      name: `${name} by RangeStream; etcd by pages`,
      shown,
      measure: async (cluster) =>
        measureLists(cluster, objects, (await hasRangeStream(cluster)) ? 'stream' : 'pages'),
    },
  ]
}

/** Reads and puts of random keys for `countedMs`, on a filled cluster with TLS. */
export function secureMeasurements(countedMs: number): readonly Measurement[] {
  const load = { connections: 100, streams: 10, keyCount: secureKeyCount, countedMs }
  return [
    {
      name: 'linearizable reads of random keys among 100,000, 100 x 10',
      shown: { metric: 'requestsPerSecond', ratio: 3 },
      measure: (cluster) => measureRandomLoad(cluster, 'range', load),
    },
    {
      name: 'puts of random keys among 100,000, 100 x 10',
      shown: { metric: 'requestsPerSecond', ratio: 1.5 },
      measure: (cluster) => measureRandomLoad(cluster, 'put', load),
    },
  ]
}

async function measureLists(cluster: ProcessCluster, objects: number, by: ListsPlan['by']): Promise<Sample> {
  const plan = { ...targetOf(onlyNode(cluster)), by, prefix: objectPrefix, objects, lists: listsPerSample }
  return { ...(await new Generator('lists', plan).report()) }
}

/** Only Quorate and etcd 3.7 have it. */
async function hasRangeStream(cluster: ProcessCluster): Promise<boolean> {
  const client = new GrpcClient(onlyNode(cluster).endpoint)
  const { code } = await client.call('rangeStream', { key: bytes('none') })
  client.close()
  return code !== unimplemented
}
