import { type Logger, sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { AccessControl } from '../auth/index.ts'
import type { Catalog } from '../catalog/index.ts'
import type { NodeTable } from '../nodes/index.ts'
import { binaryCodec, callNode, type Method, type NodeRpc, rpcKinds, serve } from '../rpc/index.ts'

const purposes = {
  /** The receiver responds with its count. If that is below the sender's, it catches up first. */
  ask: 0,
  /** Like `ask`, and the receiver also waits until its users are durable. */
  askDurable: 1,
  /** Tells the receiver that access control is on at this count. It responds at once. */
  notice: 2,
} as const

/** One node asks another for its change count, or tells it that access control is on. */
const exchangeCount: Method<'node', { readonly count: number; readonly purpose: number }, number> = {
  kind: rpcKinds.accessCount,
  target: 'node',
  idempotency: 'safe',
  request: binaryCodec(
    (writer, { count, purpose }) => {
      writer.u53(count)
      writer.u8(purpose)
    },
    (reader) => ({ count: reader.u53(), purpose: reader.u8() }),
  ),
  response: binaryCodec(
    (writer, count) => writer.u53(count),
    (reader) => reader.u53(),
  ),
}

export interface LeaseOptions {
  readonly self: NodeId
  readonly isInCore: boolean
  readonly users: Pick<
    AccessControl,
    'isEnabled' | 'revision' | 'changeCount' | 'hasMissedEnabling' | 'noteEnabled'
  >
  readonly catalog: Pick<Catalog, 'confirm' | 'onChange'>
  readonly nodes: Pick<NodeTable, 'all'>
  readonly rpc: Pick<NodeRpc, 'call' | 'handle'>
  readonly time: Time
  readonly logger: Logger
  /** Whether this node would have its present users after a loss of power, without the help of others. */
  isDurable(): boolean
  /** False while this node knows that it has no connection to the other one. */
  isConnected(id: NodeId): boolean
  /** Whether a node that is silent to its peers tells its clients that it needs no login. It resolves within a second. */
  servesWithoutLogin(id: NodeId): Promise<boolean>
  /** Sets the listener for each connection that this node opens to another one. */
  onConnected(listener: (id: NodeId) => void): void
}

export type ListedNode = ReturnType<NodeTable['all']>[number]

/**
 * The length of a lease, and so about how long a change waits for a node that is down. It fits into the five seconds that
 * `etcdctl` waits by default.
 */
export const leaseMs = 3_000
/** How many witnesses together grant a lease. */
export const witnessesNeeded = 2
/** The time limit of a read barrier, and of a request for a change count. */
export const askMsMax = 10_000
const noticeMsMax = 1_000
const pollMs = 20

/**
 * Whether a node is a witness. Role processes are not: a machine that is down would take several with it, and no change could be
 * confirmed.
 */
export function isWitness({ role, partOf }: ListedNode): boolean {
  return role === 'data' && partOf === undefined
}

/**
 * Resolves with the change count of node `id`, which first catches up to `wanted`. Errors: those of an RPC and of a read barrier;
 * `unimplemented` from a node that is starting.
 */
export function askCount(
  options: LeaseOptions,
  id: NodeId,
  wanted: number,
  mustBeDurable = false,
): Promise<number> {
  return call(options, id, wanted, mustBeDurable ? purposes.askDurable : purposes.ask)
}

/** Tells a node that access control is on. Call it only while this node's catalog has it on. Errors: those of `askCount`. */
export async function sendNotice(options: LeaseOptions, id: NodeId): Promise<void> {
  await call(options, id, options.users.changeCount, purposes.notice)
}

/** For `catch`: a node that cannot be asked has not confirmed anything. */
export function falseIfExpected(error: unknown): false {
  if (!isQuorateError(error)) throw error
  return false
}

function call({ rpc }: LeaseOptions, id: NodeId, count: number, purpose: number): Promise<number> {
  const timeoutMs = purpose === purposes.notice ? noticeMsMax : askMsMax
  return callNode(rpc, id, exchangeCount, { count, purpose }, timeoutMs)
}

export function serveCount(options: LeaseOptions): void {
  const { rpc, users, catalog, time } = options
  serve(rpc, exchangeCount, async ({ count, purpose }) => {
    if (purpose === purposes.notice) users.noteEnabled(count)
    else if (users.changeCount < count) await catalog.confirm(askMsMax)
    if (purpose === purposes.askDurable) await until(time, () => options.isDurable())
    return users.changeCount
  })
}

async function until(time: Time, holds: () => boolean): Promise<void> {
  const endMs = time.monotonicMs() + leaseMs
  while (!holds()) {
    if (time.monotonicMs() >= endMs)
      throw new QuorateError('timeout', 'this node has not stored the users yet')
    await sleep(time, pollMs)
  }
}
