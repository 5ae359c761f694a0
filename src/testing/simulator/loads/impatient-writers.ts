import type { Network } from '../../../base/io/index.ts'
import type { Reply } from '../../../redis/codec/index.ts'
import type { RecordedCall, WrittenKey } from '../checkers/index.ts'
import { errorOf, RedisConnection, redisPort } from '../clients/index.ts'
import type { ClientPaths, ClusterNode, SimulatedCluster } from '../cluster/index.ts'
import { unlessLost } from './operator-calls.ts'

/** A client's connection to one node. */
export interface Channel {
  /** The name of the connection, if the protocol keeps the order of pipelined writes. */
  readonly connection: string | undefined
  /** Resolves with true if it is acknowledged. After its patience, the client closes the connection or cancels the call. */
  write(key: string, number: number): Promise<boolean>
  /** Returns the numbers that the key has, or undefined if the read fails. */
  read(key: string): Promise<readonly number[] | undefined>
  close(): void
}

/** How impatient clients use one protocol. */
export interface WriterProtocol {
  readonly name: string
  readonly kind: WrittenKey['kind']
  /** Connects to a node. Resolves with undefined if that fails. */
  open(node: ClusterNode, patienceMs: number): Promise<Channel | undefined>
}

/** Puts of one key. They are among `calls`, so that the other checkers know their revisions. */
export function etcdWriters(
  { scheduler }: SimulatedCluster,
  paths: ClientPaths,
  calls: RecordedCall[],
): WriterProtocol {
  const reading = { kind: 'keyValue', isSerializable: false, atRevision: 0 } as const
  const open = async ({ name, life }: ClusterNode, patienceMs: number): Promise<Channel | undefined> =>
    life && {
      connection: undefined,
      async write(key, number) {
        const request = { kind: 'put', key, value: `${key} ${number}`, lease: 0n } as const
        const call: RecordedCall = {
          id: calls.length + 1,
          client: key,
          server: `${name}.${life.number}`,
          request,
          isSerializable: false,
          atRevision: 0,
          calledAt: scheduler.now,
          outcome: { kind: 'unknown' },
        }
        calls.push(call)
        const result = await paths.callAndCancel(life, { ...reading, request }, patienceMs)
        if (result.kind !== 'answered') call.outcome = { kind: result.kind }
        else if (result.answer.result !== undefined) {
          const { revision, result: answered } = result.answer
          call.outcome = { kind: 'answered', returnedAt: scheduler.now, revision, result: answered }
        }
        return result.kind === 'answered'
      },
      async read(key) {
        const request = { kind: 'range', key, end: '', limit: 0 } as const
        const result = await paths.call(life, { ...reading, request })
        const found = result.kind === 'answered' ? result.answer.result : undefined
        return found?.kind === 'range'
          ? found.pairs.map(({ value }) => Number(value.split(' ').at(-1)))
          : undefined
      },
      close: () => undefined,
    }
  return { name: 'etcd', kind: 'register', open }
}

/** Pipelined pushes to one list of a consistent database. `mayHalfClose` decides how each connection ends. */
export function redisWriters(
  { scheduler, options }: SimulatedCluster,
  network: Network,
  mayHalfClose: () => boolean,
): WriterProtocol {
  let count = 0
  const open = async ({ name }: ClusterNode, patienceMs: number): Promise<Channel | undefined> => {
    const connection = await unlessLost(
      RedisConnection.open(scheduler, network, { host: name, port: redisPort }),
    )
    if (connection === undefined) return undefined
    connection.halfCloses = mayHalfClose()
    const call = async (...args: readonly string[]): Promise<Reply | undefined> => {
      const reply = await unlessLost(connection.call(args, patienceMs))
      return reply === undefined || errorOf(reply) !== undefined ? undefined : reply
    }
    const close = (): void => connection.close('the client moves')
    if ((await call('SELECT', options.redisMode === 'consistent' ? '0' : '1')) === undefined) {
      close()
      return undefined
    }
    return {
      connection: `${name} ${++count}`,
      write: async (key, number) => (await call('RPUSH', key, `${number}`)) !== undefined,
      read: async (key) => ((await call('LRANGE', key, '0', '-1')) as string[] | undefined)?.map(Number),
      close,
    }
  }
  return { name: 'Redis', kind: 'log', open }
}
