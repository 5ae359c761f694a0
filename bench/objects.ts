// Objects as Kubernetes stores them: protobuf with much text that repeats, 1 to 3 KiB each.
import { SeededRandom } from '../src/base/util/index.ts'
import { GrpcClient } from '../test/support/grpc-client.ts'
import { bytes, numberOf, prefixRange } from '../test/support/keys.ts'
import { encode, type Schema, schema } from '../test/support/protobuf.ts'
import { randomOrder } from './parts.ts'

export const objectPrefix = '/registry/pods/'
const namespaceCount = 50
const putsPerTransaction = 100
const inFlight = 4

const entry = schema('Entry', { key: [1, 'string'], value: [2, 'string'] })
const managedFields = schema('ManagedFieldsEntry', {
  manager: [1, 'string'],
  operation: [2, 'string'],
  fields: [7, 'string'],
})
const metadata = schema('ObjectMeta', {
  name: [1, 'string'],
  namespace: [3, 'string'],
  uid: [5, 'string'],
  labels: [11, entry, 'repeated'],
  managed_fields: [17, managedFields, 'repeated'],
})
const container = schema('Container', {
  name: [1, 'string'],
  image: [2, 'string'],
  env: [7, entry, 'repeated'],
  state: [9, 'string'],
})
const pod = schema('Pod', {
  metadata: [1, metadata],
  containers: [2, container, 'repeated'],
  node: [10, 'string'],
  address: [11, 'string'],
})
const object: Schema = schema('Unknown', { kind: [1, entry], raw: [2, pod] })
const storedPrefix = bytes('k8s\0')
const managedText = JSON.stringify({
  'f:metadata': { 'f:generateName': {}, 'f:labels': { 'f:app': {}, 'f:pod-template-hash': {} } },
  'f:spec': { 'f:containers': { 'k:{"name":"main"}': { 'f:env': {}, 'f:image': {}, 'f:resources': {} } } },
  'f:status': Object.fromEntries(
    ['Initialized', 'Ready', 'ContainersReady', 'PodScheduled'].map((type) => [
      `k:{"type":"${type}"}`,
      { 'f:lastProbeTime': {}, 'f:lastTransitionTime': {}, 'f:status': {}, 'f:type': {} },
    ]),
  ),
})

/** Puts the objects in random order, 100 in each transaction. */
export async function fillObjects(endpoint: string, count: number): Promise<void> {
  const client = new GrpcClient(endpoint)
  const order = randomOrder(count)
  const random = new SeededRandom(1)
  let next = 0
  const work = async (): Promise<void> => {
    while (next < count) {
      const part = order.subarray(next, next + putsPerTransaction)
      next += putsPerTransaction
      const success = Array.from(part, (index) => ({ request_put: objectOf(index, random) }))
      await client.must('txn', { success }, 60_000)
    }
  }
  await Promise.all(Array.from({ length: inFlight }, work))
  const answer = await client.must('range', { ...prefixRange(objectPrefix), count_only: true }, 60_000)
  client.close()
  if (numberOf(answer.count) !== count)
    throw new Error(`${numberOf(answer.count)} objects, ${count} expected`)
}

function objectOf(index: number, random: SeededRandom): { key: Uint8Array; value: Uint8Array } {
  const hex = (digits: number): string =>
    Array.from({ length: digits }, () => random.between(0, 16).toString(16)).join('')
  const namespace = `team-${index % namespaceCount}`
  const app = `service-${index % 997}`
  const name = `${app}-${hex(10)}-${index}`
  const containers = Array.from({ length: random.between(1, 6) }, (_, i) => ({
    name: i === 0 ? 'main' : `sidecar-${i}`,
    image: `registry.example.com/${namespace}/${app}:v1.${index % 17}.${i}`,
    env: ['DATABASE_HOST', 'CACHE_HOST', 'QUEUE_HOST', 'POD_SERVICE'].map((key) => ({
      key,
      value: `${app}.${namespace}.svc`,
    })),
    state: `running, containerd://${hex(64)}`,
  }))
  const managers = ['kube-controller-manager', 'kubelet'].slice(0, random.between(1, 3))
  const value = {
    kind: { key: 'v1', value: 'Pod' },
    raw: {
      metadata: {
        name,
        namespace,
        uid: hex(32),
        labels: [
          { key: 'app', value: app },
          { key: 'pod-template-hash', value: hex(10) },
        ],
        managed_fields: managers.map((manager) => ({ manager, operation: 'Update', fields: managedText })),
      },
      containers,
      node: `node-${index % 200}.example.com`,
      address: `10.${index >> 16}.${(index >> 8) & 255}.${index & 255}`,
    },
  }
  return {
    key: bytes(`${objectPrefix}${namespace}/${name}`),
    value: Buffer.concat([storedPrefix, encode(value, object)]),
  }
}
