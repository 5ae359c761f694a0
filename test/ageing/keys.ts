// The load on the etcd API: overwritten keys, locks, sessions, and clients that come and go.
import { type Client, connect } from '../../src/index.ts'
import { Registers } from './ledger.ts'
import { type Access, numberIn, registerCount, type Workload } from './load.ts'

const prefix = 'shop/registers/'

/** `turn` chooses the node that is asked first. */
export function connectTo({ hosts, ca, user, password }: Access, turn = 0): Client {
  const endpoints = hosts.map((_, i) => `https://${hosts[(turn + i) % hosts.length]}:2379`)
  return connect(endpoints, { user, password, tls: { ca } })
}

/** Connects, runs `use`, and disconnects. */
export async function withClient<Result>(
  access: Access,
  turn: number,
  use: (client: Client) => Promise<Result>,
): Promise<Result> {
  const client = connectTo(access, turn)
  try {
    return await use(client)
  } finally {
    await client.close()
  }
}

export function keyWorkload(access: Access, retentionSeconds: number): Workload {
  const client = connectTo(access)
  const registers = new Registers()

  async function overwrite(number: number, value: string): Promise<void> {
    const key = `${prefix}${number % registerCount}`
    const { previous } = await client.put(key, value, { previous: true })
    registers.acknowledge(key, number, { number: previous && numberIn(textOf(previous.value)) })
  }

  return {
    activities: [
      { name: 'keys', stepsPerSecond: 3, share: 0.09, step: overwrite },
      {
        name: 'locks',
        stepsPerSecond: 1,
        share: 0,
        step: (number) => client.withLock(`shop/locks/${number}`, async () => undefined),
      },
      {
        name: 'sessions',
        stepsPerSecond: 1,
        share: 0.01,
        step: (number, value) =>
          client.put(`shop/sessions/${number}`, value, { ttlSeconds: retentionSeconds }),
      },
      {
        name: 'brief etcd clients',
        stepsPerSecond: 0.3,
        share: 0,
        step: (number) => withClient(access, number, (brief) => visit(brief, number)),
      },
    ],
    deliveries: {},
    close: () => client.close(),
    async losses(at) {
      const pairs = await withClient(at, 0, (reader) => reader.list(prefix))
      return registers.losses(new Map(pairs.map(({ key, value }) => [textOf(key), numberIn(textOf(value))])))
    },
  }
}

/** Leaves a lease to expire, and a watch to end with the connection. */
async function visit(client: Client, number: number): Promise<void> {
  const key = `shop/visitors/${number}`
  const { revision } = await client.put(key, 'here', { lease: await client.grantLease(5) })
  await client.watch(key, { fromRevision: revision, signal: AbortSignal.timeout(10_000) }).next()
}

function textOf(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes)
}
