import { sleep } from '../../base/io/index.ts'
import { formatId, QuorateError } from '../../base/util/index.ts'
import type { AccessRequest } from '../auth/index.ts'
import {
  askCount,
  falseIfExpected,
  isWitness,
  type LeaseOptions,
  type ListedNode,
  leaseMs,
  witnessesNeeded,
} from './exchange.ts'

/** What a change can do to the requests of clients. `forbids` is the safe choice for any change while access control is on. */
export type AccessEffect = 'enables' | 'disables' | 'allows' | 'forbids'

/** How long to wait until a lease has certainly ended. It is longer than the lease, because the holder's clock may be slower. */
const leaseEndMs = 1.15 * leaseMs
/** The longest wait for the witnesses. It ends in time for the error to reach `etcdctl` before that gives up. */
const confirmMsMax = 4_500
/** `auth enable` uses this last part of its wait to ask the silent nodes as a client would. */
const directAskMs = 1_000
const retryMs = 100
const namesMax = 10

/**
 * Returns the effect of a request. It depends on the request alone, and not on what has changed: the repetition of an
 * unacknowledged change alters nothing, but must wait all the same.
 */
export function effectOf(request: AccessRequest): AccessEffect {
  switch (request.kind) {
    case 'enable':
    case 'createRoot':
      return 'enables'
    case 'disable':
      return 'disables'
    case 'addUser':
    case 'addRole':
    case 'grantRole':
      return 'allows'
    case 'grantPermission':
      // A grant replaces the permission for the same range, so anything less than `readwrite` may take a right away.
      return request.permission?.type === 'readwrite' ? 'allows' : 'forbids'
    default:
      return 'forbids'
  }
}

/** See `AccessLease.announce`. */
export async function announce(options: LeaseOptions, effect: AccessEffect): Promise<string | undefined> {
  if (!options.users.isEnabled && effect !== 'disables') return undefined
  // Only the present nodes count. One that joins later begins with a catalog that has the change.
  const all = options.nodes.all()
  const others = all.filter(({ id }) => id !== options.self)
  if (others.length === 0) return undefined
  // A node that restarts has no lease, but must still know that it needs one. So all nodes, including this one, must store that
  // access control is on.
  const mustBeDurable = effect === 'enables'
  const confirmations = new Confirmations(options, mustBeDurable ? all : others, mustBeDurable)
  try {
    if (effect === 'enables') return await awaitEnabled(options, confirmations)
    await awaitEnough(options, confirmations, effect)
    return undefined
  } finally {
    confirmations.end()
  }
}

async function awaitEnough(
  options: LeaseOptions,
  confirmations: Confirmations,
  effect: Exclude<AccessEffect, 'enables'>,
): Promise<void> {
  if (effect === 'allows' || effect === 'disables') {
    // Wait for the connected nodes, because clients will use the new permission at any node that they can reach.
    await confirmations.until((node) => options.isConnected(node.id), 0, leaseEndMs)
  } else {
    const silent = await confirmations.until(isWitness, witnessesNeeded - 1, confirmMsMax)
    if (silent.length >= witnessesNeeded) throw unconfirmed(options, silent)
    // Only now that enough witnesses have the change can no node without it get a new lease. So the wait for the remaining leases
    // to end must not begin earlier.
    await confirmations.until(() => true, 0, leaseEndMs)
  }
}

/**
 * Waits for the nodes after access control was switched on. Resolves with a warning if some stay silent: that is no error,
 * because the call must work while a node is down. Fails if a silent node is seen serving clients without a login.
 * A node that believes access control to be off has no lease to lose, so no wait would stop it. `Notices` tells it when it is
 * back. The wait is for a node that has also missed the switching off, and still has a lease on the permissions from before.
 */
async function awaitEnabled(
  options: LeaseOptions,
  confirmations: Confirmations,
): Promise<string | undefined> {
  const late = await confirmations.until(() => true, 0, leaseEndMs - directAskMs)
  const open = new Set<ListedNode>()
  for (const node of late) void options.servesWithoutLogin(node.id).then((isOpen) => isOpen && open.add(node))
  const silent = await confirmations.until(() => true, 0, directAskMs)
  const stillOpen = silent.filter((node) => open.has(node))
  if (stillOpen.length > 0) throw openNodesError(options, stillOpen)
  return silent.length > 0 ? warnOfOpenNodes(options, silent) : undefined
}

/** Asks nodes until they have the changes that this node has now. */
class Confirmations {
  readonly #options: LeaseOptions
  readonly #silent: Set<ListedNode>
  #onAnswer: (() => void) | undefined
  #isOver = false

  constructor(options: LeaseOptions, nodes: readonly ListedNode[], mustBeDurable: boolean) {
    this.#options = options
    this.#silent = new Set(nodes)
    for (const node of nodes) void this.#ask(node, options.users.changeCount, mustBeDurable)
  }

  /** Resolves with the silent nodes that pass `counts`, as soon as there are at most `silentMax` of them, or after `limitMs`. */
  until(counts: (node: ListedNode) => boolean, silentMax: number, limitMs: number): Promise<ListedNode[]> {
    const silent = (): ListedNode[] => [...this.#silent].filter(counts)
    return new Promise((resolve) => {
      const timer = this.#options.time.startTimer(limitMs, () => resolve(silent()))
      this.#onAnswer = () => {
        if (silent().length > silentMax) return
        timer.cancel()
        resolve(silent())
      }
      this.#onAnswer()
    })
  }

  end(): void {
    this.#isOver = true
  }

  async #ask(node: ListedNode, wanted: number, mustBeDurable: boolean): Promise<void> {
    while (!this.#isOver) {
      const isDone = await askCount(this.#options, node.id, wanted, mustBeDurable).then(
        (count) => count >= wanted,
        falseIfExpected,
      )
      if (isDone) this.#silent.delete(node)
      this.#onAnswer?.()
      if (isDone || this.#isOver) return
      await sleep(this.#options.time, retryMs)
    }
  }
}

function unconfirmed({ logger }: LeaseOptions, silent: readonly ListedNode[]): QuorateError {
  const cause =
    `the change is stored, but these members have not confirmed it and may still serve what it forbids: ${namesOf(silent)}. ` +
    'It holds there as soon as they are back in touch, or are removed'
  logger.log('warn', 'access-change-unconfirmed', { cause })
  return new QuorateError('access-unconfirmed', cause)
}

function openNodesError({ logger }: LeaseOptions, open: readonly ListedNode[]): QuorateError {
  const cause =
    `access control is on, but these members are cut off and still serve clients without a login: ${namesOf(open)}. ` +
    'Stop them, or restore their connection'
  logger.log('warn', 'access-change-unconfirmed', { cause })
  return new QuorateError('access-unconfirmed', cause)
}

function warnOfOpenNodes({ logger }: LeaseOptions, silent: readonly ListedNode[]): string {
  const cause =
    `access control is on, but these members have not confirmed it: ${namesOf(silent)}. ` +
    'If they run, they may serve clients without a login until they are back in touch with a voter'
  logger.log('warn', 'access-change-unconfirmed', { cause })
  return cause
}

function namesOf(nodes: readonly ListedNode[]): string {
  const names = nodes.slice(0, namesMax).map(({ id, name }) => name || formatId(id))
  return names.join(', ') + (nodes.length > namesMax ? ` and ${nodes.length - namesMax} more` : '')
}
